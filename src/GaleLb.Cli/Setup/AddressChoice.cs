using System.CommandLine;
using System.Net;
using System.Net.Sockets;
using GaleLb.Configuration;

namespace GaleLb.Cli.Setup;

/// <summary>Reads the addresses that a new replica is to use, and checks them against its machine and its segment.</summary>
internal sealed class AddressChoice(GalectlEnvironment environment)
{
    public const string SourceName = "--source-address";

    public static Option<string?> SourceOption() => new(SourceName)
    {
        Description = "An unused address in this machine's subnet, from which it connects to servers. Without it, a terminal asks",
        HelpName = "IP",
    };

    public static IPAddress? Parse(string option, string? text)
    {
        if (text is null)
            return null;
        return AddressText.TryParse(text, out IPAddress? address)
            ? address
            : throw new UsageException($"{option}: \"{text}\" is not an IP address; expected a value like 10.0.0.51");
    }

    /// <summary>Asks for the source address. A script gets an error instead, since it might wait forever.</summary>
    /// <param name="alternative">Empty, or a full stop and a further sentence.</param>
    public async Task<IPAddress> AskForSourceAsync(string alternative, CancellationToken cancellation)
    {
        const string Why = "Connections survive the loss of this machine only if it opens them from an address that can move";
        string? answer = null;
        if (environment.Columns is not null)
        {
            await environment.Output.WriteAsync($"{Why}{alternative}.\nType an unused address of its subnet, outside the range of DHCP: ");
            await environment.Output.FlushAsync(cancellation);
            // Reading the console blocks, and ignores the token.
            answer = await Task.Run(environment.Input().ReadLine, cancellation).WaitAsync(cancellation);
        }

        return string.IsNullOrWhiteSpace(answer)
            ? throw new UsageException($"{SourceName} is missing. {Why}; expected an unused address of its subnet{alternative}")
            : Parse(SourceName, answer.Trim())!;
    }

    /// <summary>Returns this machine's address in the subnet of another address.</summary>
    public InterfaceIp FindSubnetOf(string option, IPAddress address)
    {
        IReadOnlyList<InterfaceIp> all = environment.Machine.ReadAddresses();
        if (all.FirstOrDefault(own => own.Address.Equals(address)) is { } same)
            throw new UsageException($"{option}: this machine has {same}; expected an address that no machine has");
        InterfaceIp[] near = [.. all.Where(own => own.Subnet.Contains(address)).OrderByDescending(own => own.PrefixLength)];
        if (near is not [var first, ..])
            throw new UsageException($"{option}: {address} is in no local subnet; expected one beside {string.Join(" or ", all)}");
        if (IsReserved(address, first.Subnet))
            throw new UsageException($"{option}: {address} stands for the whole subnet {first.Subnet}; expected another address in it");
        return first;
    }

    public async Task RequireUnusedAsync(string option, IPAddress address, string link, CancellationToken cancellation)
    {
        if (await environment.Machine.FindOwnerAsync(link, address, cancellation) is { } mac)
            throw new SetupException($"{option}: a machine on {link} has {address} (MAC address {mac}); expected an unused address");
    }

    private static bool IsReserved(IPAddress address, IPNetwork subnet)
    {
        if (address.Equals(subnet.BaseAddress))
            return true;
        if (address.AddressFamily != AddressFamily.InterNetwork)
            return false;
        uint hostBits = uint.MaxValue >> subnet.PrefixLength;
        return (System.Buffers.Binary.BinaryPrimitives.ReadUInt32BigEndian(address.GetAddressBytes()) & hostBits) == hostBits;
    }
}
