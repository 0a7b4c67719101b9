using System.Net;

namespace GaleLb.Cli.Setup;

/// <summary>An address of this machine, with its interface.</summary>
internal sealed record InterfaceIp(string Interface, IPAddress Address, int PrefixLength)
{
    public IPNetwork Subnet => new(Address, PrefixLength);

    public override string ToString() => $"{Address}/{PrefixLength} on {Interface}";
}

/// <summary>The machine on which galectl sets up a replica.</summary>
internal interface IMachine
{
    /// <summary>Stands before each absolute path.</summary>
    string Root { get; }

    /// <summary>Whether this process runs as root.</summary>
    bool IsPrivileged { get; }

    /// <summary>Returns the addresses that have a subnet, without loopback and link-local ones.</summary>
    IReadOnlyList<InterfaceIp> ReadAddresses();

    /// <summary>Returns the address from which this machine reaches another one; null if it has no route.</summary>
    IPAddress? FindAddressTowards(IPAddress other);

    bool IsPortFree(int port);

    /// <summary>Asks the segment of an interface who has an address. Returns the MAC address that answers; null if none does.</summary>
    /// <exception cref="IOException">The request cannot be sent.</exception>
    Task<string?> FindOwnerAsync(string link, IPAddress address, CancellationToken cancellation);

    /// <summary>Runs a program. Returns null if it succeeds, otherwise what it says.</summary>
    Task<string?> RunAsync(string program, string[] arguments, CancellationToken cancellation);

    /// <summary>Returns the address of the REST API of the replica on this machine.</summary>
    Uri ApiAt(int port);
}
