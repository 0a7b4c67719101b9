using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace GaleLb.Hosts.Tests.Harness;

/// <summary>The hosts of the inventories in GALE_E2E_HOSTS (files, separated by ':'), which the playbooks have provisioned.</summary>
/// <remarks>
/// GALE_E2E_INVENTORY is a file with the output of `ansible-inventory --list` for them. GALE_E2E_SSH_KEY overrides the key in the
/// inventory, and GALE_E2E_BECOME_PASSWORD_FILE the password for sudo. GALE_E2E_CONTROL is a program with the commands `crash NAME`, `start
/// NAME` and `play ARGUMENTS` (e2e/hosts/systemd.sh). Without it, a crash is a forced reboot, and ansible-playbook runs on this machine.
/// </remarks>
public sealed partial class HostCluster : IAsyncLifetime
{
    private readonly string[] _files = [.. (Environment.GetEnvironmentVariable("GALE_E2E_HOSTS")
        ?? throw new InvalidOperationException("GALE_E2E_HOSTS names no inventory; ./build.sh e2e --hosts sets it"))
        .Split(':').Select(file => Path.GetFullPath(file, Repository.Root))];

    private readonly string? _control = Environment.GetEnvironmentVariable("GALE_E2E_CONTROL");
    private readonly string? _passwordFile = Environment.GetEnvironmentVariable("GALE_E2E_BECOME_PASSWORD_FILE") is { Length: > 0 } file
        ? file
        : null;

    private readonly Inventory _inventory = Inventory.Named
        ?? throw new InvalidOperationException("GALE_E2E_INVENTORY names no file; ./build.sh e2e --hosts sets it");

    public ImmutableArray<Host> Replicas { get; private set; } = [];

    public ImmutableArray<Host> Nodes { get; private set; } = [];

    /// <summary>Hosts without a role. Tests use them for operations that must fail.</summary>
    public ImmutableArray<Host> Spares { get; private set; } = [];

    /// <summary>Hosts that request pages, if the inventory has any.</summary>
    public ImmutableArray<Host> Clients { get; private set; } = [];

    /// <summary>The addresses at which clients reach the replicas, in the order of the replicas.</summary>
    public ImmutableArray<IPEndPoint> Services { get; private set; }

    public IEnumerable<Host> All => Replicas.Concat(Nodes).Concat(Spares).Concat(Clients);

    public async Task InitializeAsync()
    {
        try
        {
            await FindAsync();
        }
        catch (Exception error)
        {
            throw new InvalidOperationException($"{error.Message}\nKept in {await HostBundle.WriteAsync(this, "start", error)}", error);
        }
    }

    private async Task FindAsync()
    {
        Replicas = await HostsAsync("lb");
        Nodes = await HostsAsync("node");
        Spares = await HostsAsync("spare");
        Clients = await HostsAsync("client");
        if (Replicas.Length != 3 || Nodes.Length != 3)
        {
            throw new InvalidOperationException(
                $"The tests need three hosts in [lb] and three in [node]; the inventory has {Replicas.Length} and {Nodes.Length}");
        }

        var ports = Replicas.Select(r => Number(r.Name, "gale_clients_port", 8080));
        Services = [.. (await Task.WhenAll(Replicas.Select(r => r.PublicAddressAsync())))
            .Zip(ports, (address, port) => new IPEndPoint(address, port))];
    }

    public Task DisposeAsync() => PacketCapture.EndAsync(All);

    /// <summary>Runs a test on a healthy cluster. If the test fails, logs and states are saved in a bundle.</summary>
    public async Task ObserveAsync(string test, Func<Task> run)
    {
        await PacketCapture.BeginAsync(All);
        try
        {
            await WaitForAllAsync();
            await run();
        }
        catch (Exception error)
        {
            throw new InvalidOperationException($"{error.Message}\nKept in {await HostBundle.WriteAsync(this, test, error)}", error);
        }
    }

    /// <summary>Waits until every replica is ready, all have the same table, and all nodes are routable.</summary>
    public Task<TimeSpan> WaitForAllAsync() => Eventually.HoldsAsync("all replicas and nodes are up", TimeSpan.FromSeconds(90), async () =>
    {
        var ready = await Task.WhenAll(Replicas.Select(r => r.IsReadyAsync()));
        if (!ready.All(r => r))
        {
            return false;
        }

        var states = await Task.WhenAll(Replicas.Select(r => r.GetAsync("/api/v1/status")));
        return states.All(s => Routable(s) == Nodes.Length) && states.Select(TableDigest).Distinct(StringComparer.Ordinal).Count() == 1;
    });

    /// <summary>Waits until the replicas see exactly this number of routable nodes.</summary>
    public static Task<TimeSpan> WaitForRoutableAsync(int count, TimeSpan limit, IEnumerable<Host> replicas) =>
        Eventually.HoldsAsync($"{count} nodes are routable", limit, async () =>
            (await Task.WhenAll(replicas.Select(r => r.GetAsync("/api/v1/status")))).All(s => Routable(s) == count));

    public static async Task<Host> LeaderAsync(IEnumerable<Host> among)
    {
        foreach (var replica in among)
        {
            if (await IsLeaderAsync(replica))
            {
                return replica;
            }
        }

        throw new IOException("no replica leads");
    }

    public static async Task<bool> IsLeaderAsync(Host replica) =>
        (await replica.GetAsync("/api/v1/status")).GetProperty("raft").GetProperty("role").GetString() == "leader";

    /// <summary>Stops a host without a shutdown.</summary>
    public async Task CrashAsync(Host host)
    {
        if (_control is null)
        {
            // The connection ends with the host. ssh has this exit code for its own errors.
            var result = await host.TryAsync("reboot -ff");
            result.ExitCode.Should().Be(255, $"{host.Name} should have crashed: {result}");
            return;
        }

        await ControlAsync("crash", host.ShortName);
    }

    /// <summary>Starts a crashed host. After a forced reboot this is not necessary.</summary>
    public async Task StartAsync(Host host)
    {
        if (_control is not null)
        {
            await ControlAsync("start", host.ShortName);
        }

        await Eventually.HoldsAsync(
            $"{host.Name} answers", TimeSpan.FromMinutes(3), async () => (await host.TryAsync("true")).ExitCode == 0);
        await PacketCapture.ResumeAsync(host);
    }

    /// <summary>
    /// Runs a playbook to its end and returns the result, even after a failure. The playbook and files in the arguments are given as paths
    /// in the repository.
    /// </summary>
    public async Task<PlayResult> PlayAsync(string playbook, params string[] arguments)
    {
        var limit = TimeSpan.FromMinutes(15);
        var result = _control is null
            ? await Command.RunAsync(limit, "env",
            [
                "-C", Repository.Root, "ansible-playbook", .. _files.SelectMany(f => new[] { "-i", f }), "-e", "@e2e/hosts/settings.yml",
                .. _passwordFile is null ? Array.Empty<string>() : ["--become-password-file", _passwordFile], playbook, .. arguments,
            ])
            : await Command.RunAsync(limit, _control, ["play", playbook, .. arguments]);
        return new PlayResult(result.ExitCode, result.Output + result.Errors);
    }

    private static int Routable(JsonElement status) => status.GetProperty("nodes").GetProperty("routable").GetInt32();

    private static string TableDigest(JsonElement status) => status.GetProperty("data_plane").GetProperty("table_digest").GetString() ?? "";

    private async Task ControlAsync(params string[] arguments)
    {
        var result = await Command.RunAsync(TimeSpan.FromMinutes(2), _control!, arguments);
        if (result.ExitCode != 0)
        {
            throw new IOException($"{_control} {string.Join(' ', arguments)}: {result}");
        }
    }

    /// <summary>Returns the "ADDRESS:PORT" at which other replicas reach a replica.</summary>
    public async Task<string> PlaceAsync(Host replica) =>
        new IPEndPoint(await replica.PrivateAddressAsync(), Number(replica.Name, "gale_replica_port", 9090)).ToString();

    private int Number(string host, string name, int other) =>
        _inventory.Variable(host, name) is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : other;

    private async Task<ImmutableArray<Host>> HostsAsync(string group) =>
        [.. await Task.WhenAll(_inventory.Group(group).Select(async name => new Host(name, await HostAccess.OfAsync(_inventory, name))))];

    /// <summary>The result of a playbook: its output, and how many tasks have changed something.</summary>
    public sealed partial record PlayResult(int ExitCode, string Output)
    {
        public int Changed => Changes().Matches(Output).Sum(m => int.Parse(m.Groups["count"].ValueSpan, CultureInfo.InvariantCulture));

        [GeneratedRegex(@"\bchanged=(?<count>\d+)", RegexOptions.ExplicitCapture, Timeout.Infinite)]
        private static partial Regex Changes();
    }
}
