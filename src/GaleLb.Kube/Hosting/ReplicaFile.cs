using System.CommandLine;
using System.Net;
using System.Net.NetworkInformation;
using System.Text;
using GaleLb.Configuration;
using GaleLb.Configuration.Options;
using GaleLb.Platform;

namespace GaleLb.Kube.Hosting;

/// <summary>An address of this machine.</summary>
internal sealed record MachineAddress(string Interface, IPAddress Address, int PrefixLength)
{
    public IPNetwork Subnet => new(Address, PrefixLength);
}

/// <summary>Writes the lb.toml of one node from the template that all pods of a DaemonSet have.</summary>
internal static class ReplicaFile
{
    private const string InterfaceMark = "_INTERFACE_", InstallationMark = "_INSTALLATION_", InstallationVariable = "GALE_INSTALLATION";
    private const string EndVariable = "GALE_END_OF_FILE";

    public static Option<string[]> CreateOption() => new("--prepare-replica")
    {
        Description = "In the pods of the Helm chart: write this node's lb.toml from a template, and exit",
        HelpName = "TEMPLATE FILE",
        Arity = new ArgumentArity(2, 2),
        AllowMultipleArgumentsPerToken = true,
    };

    /// <summary>Returns the exit code.</summary>
    public static int Write(string template, string file, Func<string, string?> environment, TextWriter errors)
    {
        if (TryWrite(template, environment(EndVariable) ?? "", file, environment) is not { } failure)
            return 0;
        errors.WriteLine(PrintableText.Of($"gale-kube: {failure}"));
        // All pods see a mistake in the ConfigMap. Those that have run before must start again after a reboot.
        return environment(EndVariable) is not null && File.Exists(file) ? 0 : ProgramCommandLine.BadUsage;
    }

    /// <summary>Replaces the file if it differs. Returns why that is impossible; otherwise null.</summary>
    /// <param name="end">Continues the template with the replicas and the pools, which change without a restart.</param>
    public static string? TryWrite(string template, string end, string file, Func<string, string?> environment)
    {
        try
        {
            string text = Fill(LimitedFile.ReadText(template) + end, environment(InstallationVariable), ReadAddresses());
            if (File.Exists(file) && File.ReadAllText(file) == text)
                return null;
            using (FileStream next = File.Create($"{file}.new"))
            {
                next.Write(Encoding.UTF8.GetBytes(text));
                next.Flush(flushToDisk: true);
            }

            File.Move($"{file}.new", file, overwrite: true);
            return null;
        }
        catch (Exception e) when (e is InvalidDataException or IOException or UnauthorizedAccessException or ArgumentException)
        {
            return e.Message;
        }
    }

    /// <param name="installation">Names the data directory, so that a new installation does not find the log of a removed one.</param>
    /// <exception cref="InvalidDataException">The template is wrong, or does not fit this machine.</exception>
    internal static string Fill(string template, string? installation, IReadOnlyList<MachineAddress> addresses)
    {
        if (string.IsNullOrEmpty(installation) || !installation.All(char.IsAsciiLetterOrDigit))
            throw new InvalidDataException($"{InstallationVariable}: expected letters and digits, from the key installation of the Secret");
        ConfigurationResult<LoadBalancerOptions> read = ConfigurationFile.ReadLoadBalancer("lb.toml", Encoding.UTF8.GetBytes(template));
        LoadBalancerOptions options = read.Options ?? throw new InvalidDataException(string.Join("; ", read.Errors));
        if (options.ToClusterSettings().Check(mayNameOthers: true) is { } wrong)
            throw new InvalidDataException($"lb.toml: {wrong.Field}: {wrong.Message}");
        IPAddress[] replicas = [.. options.Quorum.Addresses.Select(entry => entry.Ip)];

        // Network plugins copy a node's address to their own devices, without its subnet.
        MachineAddress own = addresses.Where(a => replicas.Contains(a.Address)).MinBy(a => a.PrefixLength)
            ?? throw new InvalidDataException(
                $"this node has none of the replicas' addresses ({string.Join<IPAddress>(", ", replicas)}); "
                + "correct them, or the labels that select the nodes");
        IPNetwork[] subnets = [.. addresses.Where(a => a.Interface == own.Interface && !a.Address.IsIPv6LinkLocal).Select(a => a.Subnet)];
        IEnumerable<IPAddress> sources = options.Quorum.Addresses.Where(e => e.Ip.Equals(own.Address)).SelectMany(e => e.SourceAddresses);
        if (sources.FirstOrDefault(source => !subnets.Any(subnet => subnet.Contains(source))) is { } outside)
        {
            throw new InvalidDataException(
                $"the source address {outside} is in no subnet of {own.Interface} ({string.Join(", ", subnets)}); "
                + "set the chart's sourceAddresses to unused addresses there, one for each replica");
        }

        return template.Replace(InterfaceMark, own.Interface, StringComparison.Ordinal)
            .Replace(InstallationMark, installation, StringComparison.Ordinal);
    }

    private static MachineAddress[] ReadAddresses() =>
    [
        .. NetworkInterface.GetAllNetworkInterfaces().SelectMany(
            link => link.GetIPProperties().UnicastAddresses.Select(a => new MachineAddress(link.Name, a.Address, a.PrefixLength))),
    ];
}
