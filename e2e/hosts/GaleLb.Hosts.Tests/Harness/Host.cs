using System.Net;
using System.Text.Json;

namespace GaleLb.Hosts.Tests.Harness;

/// <summary>A host that the playbooks have provisioned. Tests use only ssh to reach it.</summary>
public sealed class Host(string name, HostAccess access)
{
    private const string Cut = "galecut";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    /// <summary>The name in the inventory, for example "lb-0.local".</summary>
    public string Name { get; } = name;

    /// <summary>
    /// The name that the playbooks give a node, for example "lb-0". Hosts in an inventory of addresses have no other name.
    /// </summary>
    public string ShortName => IPAddress.TryParse(Name, out _) ? Name : Name.Split('.')[0];

    /// <summary>The address for ssh.</summary>
    public IPAddress Address => access.Address;

    public string PrivateInterface => access.PrivateInterface;

    public string PublicInterface => access.PublicInterface;

    /// <summary>The address of the REST API on the replica's loopback interface.</summary>
    public string Api => $"http://127.0.0.1:{access.ApiPort}";

    /// <summary>The port of ssh, which is excluded from captures and from <see cref="CutOffAsync"/>.</summary>
    public int SshPort => access.Port;

    /// <summary>Runs a shell command as root. If sudo needs a password, it reads it from the standard input.</summary>
    public Task<CommandResult> TryAsync(string command) => Command.RunWithInputAsync(
        Patience, access.Password is { } password ? $"{password}\n" : "", "ssh",
        [.. Options("-p"), Target,
            $"if [ \"$(id -u)\" = 0 ]; then set --; else set -- sudo {(access.Password is null ? "-n" : "-S -p ''")}; fi; \"$@\" sh -c "
            + $"{Quote(Environment + command)}"]);

    /// <summary>Like <see cref="TryAsync"/>, but throws an exception with the output unless the command exits with 0.</summary>
    public async Task<string> RunAsync(string command)
    {
        var result = await TryAsync(command);
        return result.ExitCode == 0 ? result.Output : throw new IOException($"{Name}: {command}: {result}");
    }

    /// <summary>
    /// Copies packages that were made for this test run to the host and installs them. An existing configuration is kept.
    /// </summary>
    public async Task InstallAsync(params IEnumerable<string> packages)
    {
        const string Directory = "/tmp/gale-packages";
        var files = packages.Select(
            p => System.IO.Directory.GetFiles(Path.Combine(Repository.Root, ".build/packages"), $"{p}_*_amd64.deb").Single()).ToList();
        await RunAsync($"rm -rf {Directory}; mkdir -m 777 {Directory}");
        var host = access.Address.AddressFamily == System.Net.Sockets.AddressFamily.InterNetworkV6
            ? $"[{access.Address}]"
            : $"{access.Address}";
        var copied = await Command.RunAsync(
            "scp", [.. Options("-P"), .. files, $"{(access.User is null ? "" : $"{access.User}@")}{host}:{Directory}/"]);
        if (copied.ExitCode != 0)
        {
            throw new IOException($"{Name}: {copied}");
        }

        await RunAsync($"dpkg --force-confold -i {Directory}/*.deb; status=$?; rm -rf {Directory}; exit $status");
    }

    /// <summary>Returns the address at which clients reach a replica.</summary>
    public Task<IPAddress> PublicAddressAsync() => AddressAsync(access.PublicInterface);

    /// <summary>Returns the address at which nodes and other replicas reach a replica.</summary>
    public async Task<IPAddress> PrivateAddressAsync() =>
        access.PrivateAddress is { } address ? IPAddress.Parse(address) : await AddressAsync(access.PrivateInterface);

    /// <summary>Requests a document from the replica's REST API on its own loopback interface.</summary>
    public async Task<JsonElement> GetAsync(string path) =>
        JsonDocument.Parse(await RunAsync($"curl -sf --max-time 5 '{Api}{path}'")).RootElement;

    public async Task<bool> IsReadyAsync() => (await TryAsync($"curl -sf --max-time 5 {Api}/readyz")).ExitCode == 0;

    /// <summary>
    /// Drops all packets to and from the host except ssh, as if its switch had failed. Packets that a replica forwards are not affected,
    /// because its programs see them before any filter does.
    /// </summary>
    public Task CutOffAsync() => RunAsync(
        $"set -e; nft 'add table inet {Cut}; "
        + $"add chain inet {Cut} in {{ type filter hook prerouting priority -300; }}; add rule inet {Cut} in iif != lo tcp dport != "
        + $"{SshPort} drop; "
        + $"add rule inet {Cut} in iif != lo meta l4proto != tcp drop; "
        + $"add chain inet {Cut} out {{ type filter hook output priority -300; }}; add rule inet {Cut} out oif != lo tcp sport != "
        + $"{SshPort} drop; "
        + $"add rule inet {Cut} out oif != lo meta l4proto != tcp drop'");

    /// <summary>Ends <see cref="CutOffAsync"/>, so that all packets arrive again.</summary>
    public Task ReconnectAsync() => RunAsync($"nft 'delete table inet {Cut}'");

    private string Target => $"{(access.User is null ? "" : $"{access.User}@")}{access.Address}";

    /// <summary>The environment with which galectl calls the replica on the same host.</summary>
    private string Environment => $"export GALECTL_API={Api}; ";

    private async Task<IPAddress> AddressAsync(string interfaceName)
    {
        var words = (await RunAsync($"ip -4 -o addr show scope global dev {interfaceName}"))
            .Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return IPAddress.Parse(words[Array.IndexOf(words, "inet") + 1].Split('/')[0]);
    }

    private IEnumerable<string> Options(string port) =>
    [
        "-o", "BatchMode=yes", "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", "-o", "LogLevel=ERROR", "-o",
        "ConnectTimeout=5",
        // A machine that crashes closes no connection.
        "-o", "ServerAliveInterval=2", "-o", "ServerAliveCountMax=4",
        .. access.Key is { } key ? ["-i", key] : Array.Empty<string>(), port, $"{access.Port}",
    ];

    private static string Quote(string text) => $"'{text.Replace("'", "'\\''", StringComparison.Ordinal)}'";
}
