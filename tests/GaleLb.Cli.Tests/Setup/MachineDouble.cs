using System.Net;
using GaleLb.Cli.Setup;

namespace GaleLb.Cli.Tests.Setup;

/// <summary>A machine with the package: a temporary directory, and programs that only note their calls.</summary>
internal sealed class MachineDouble : IMachine, IDisposable
{
    public MachineDouble()
    {
        using StreamReader sample = new(typeof(IMachine).Assembly.GetManifestResourceStream("lb.toml")!);
        Write("/etc/gale-lb/lb.toml", $"# Of another release.\n{sample.ReadToEnd()}");
    }

    public string Root { get; } = Directory.CreateTempSubdirectory("galectl-machine-").FullName;

    public bool IsPrivileged { get; set; } = true;

    public List<string> Calls { get; } = [];

    /// <summary>The beginning of the call that fails; null for none.</summary>
    public string? Failing { get; set; }

    public int TakenPort { get; set; }

    public string LocalApi { get; set; } = "";

    /// <summary>All files with their content.</summary>
    public string[] Files => [.. Directory.GetFiles(Root, "*", SearchOption.AllDirectories).Order().Select(f => f + File.ReadAllText(f))];

    public bool MayCreateCluster => Directory.Exists($"{Root}/var/lib/gale-lb/new-cluster");

    public string Read(string path) => File.ReadAllText(Root + path);

    public void Write(string path, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Root + path)!);
        File.WriteAllText(Root + path, text);
    }

    /// <summary>Runs galectl here without pauses. With typed input, its output is a terminal.</summary>
    public async Task<GalectlRun> GalectlAsync(string arguments, string input = "", bool isTyped = false)
    {
        using StringWriter output = new(), error = new();
        Dictionary<string, string> variables = new() { ["GALE_RUNTIME_DIRECTORY"] = Root };
        GalectlEnvironment environment = GalectlRun.EnvironmentOf(variables, isTerminal: false, output, error) with
        {
            Machine = this,
            Time = new ManualTime(),
            Delay = (_, _) => Task.CompletedTask,
            Input = () => new StringReader(input),
            Columns = isTyped ? 80 : null,
        };
        return await GalectlRun.OfAsync(environment, arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries));
    }

    public IReadOnlyList<InterfaceIp> ReadAddresses() =>
        [new("eth0", IPAddress.Parse("10.0.0.2"), 24), new("eth1", IPAddress.Parse("192.0.2.2"), 24)];

    public IPAddress? FindAddressTowards(IPAddress other) => IPAddress.Parse("10.0.0.2");

    public bool IsPortFree(int port) => port != TakenPort;

    /// <summary>Another machine has 10.0.0.53.</summary>
    public Task<string?> FindOwnerAsync(string link, IPAddress address, CancellationToken cancellation) =>
        Task.FromResult($"{address} {link}" == "10.0.0.53 eth0" ? "02:00:00:00:00:53" : null);

    public Task<string?> RunAsync(string program, string[] arguments, CancellationToken cancellation)
    {
        Calls.Add($"{program} {string.Join(' ', arguments)}");
        if (arguments[0] == "enable")
            Write("/var/lib/gale-lb/identity", "of the replica");
        return Task.FromResult(Failing is not null && Calls[^1].StartsWith(Failing, StringComparison.Ordinal) ? "it failed" : null);
    }

    public Uri ApiAt(int port) => new(LocalApi);

    public void Dispose() => Directory.Delete(Root, recursive: true);
}
