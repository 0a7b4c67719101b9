using System.Net;
using GaleLb.Checks;
using GaleLb.LoadBalancer.Nodes.Checks;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>
/// A group as a controller of Kubernetes writes it, with the workers w1, w2, … on a <see cref="NodeSide"/>. The test gives the results of
/// the checks.
/// </summary>
internal sealed class ControlledGroup : IAsyncDisposable
{
    public const ushort ProxyPort = 10256;

    public static readonly CheckResult Refused = new(CheckOutcome.Failed, "refused") { IsRefusal = true };
    public static readonly CheckResult NoPod = new(CheckOutcome.Draining, "503");
    public static readonly CheckResult NoAnswer = new(CheckOutcome.Unreached, "no answer");

    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(50);

    private readonly NodeDefinition[] _workers;
    private NodeChecker? _restarted;

    public ControlledGroup(int workers)
    {
        _workers = [.. Enumerable.Range(1, workers).Select(n => new NodeDefinition($"w{n}", IPAddress.Parse($"10.99.0.{n}"), 0, 100, []))];
        Side.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax)).IsOk.Should().BeTrue();
        Side.Checks.Run = (target, _) => ProbeAsync(target);
    }

    public NodeSide Side { get; } = new();

    public ClusterState State => Side.State;

    /// <summary>The result of a check by worker and port; null if it does not end.</summary>
    public Func<string, int, CheckResult?> Answers { get; set; } = (_, _) => CheckResult.Passed;

    public int Checks { get; private set; }

    /// <summary>A service with the traffic policy Cluster.</summary>
    public static ServiceDefinition Everywhere(int number) => Service(number, ProxyPort, [new("w*")]);

    /// <summary>A service with the traffic policy Local. "w1=0" has the weight 0, and "w1=backup" is a backup node.</summary>
    public static ServiceDefinition Listing(int number, params string[] nodes)
    {
        ILookup<bool, string[]> items = nodes.Select(node => node.Split('=')).ToLookup(item => item is [_, "backup"]);
        IEnumerable<ListedNode> listed = items[false].Select(item => new ListedNode(item[0], (ushort)(item is [_, "0"] ? 0 : 1)));
        return Service(number, (ushort)(32_000 + number), listed.DefaultIfEmpty(new(ListedNode.NoNode))) with
        {
            BackupNodes = [.. items[true].Select(item => item[0])],
        };
    }

    public void Put(params IEnumerable<ServiceDefinition> services)
    {
        ClusterSettings wanted = new(new NodeHealthSettings(), [.. services]) { Nodes = [.. _workers] };
        CommandAnswer answer =
            Side.Replica.Apply(ChangeGroup.To(wanted, new HashSet<string>(), State, "prod", request: 0, Overrides.Force));
        answer.IsOk.Should().BeTrue(answer.Message);
        answer.Items.Should().BeEmpty();
    }

    /// <summary>The nodes that get new connections of a service, such as "w1 w2".</summary>
    public string Ring(int service) =>
        string.Join(' ', State.Nodes.Values.Where(State.Services[$"s{service}"].HasInRing).Select(node => node.Name));

    /// <param name="invariant">Is called after each round.</param>
    public async Task RunAsync(double seconds, Action? invariant = null)
    {
        for (int round = 0; round < seconds * 1000 / Round.TotalMilliseconds; round++)
        {
            Side.Time.Advance(Round);
            await (_restarted ?? Side.Checker).RunOnceAsync(CancellationToken.None);
            await Side.RoundAsync();
            invariant?.Invoke();
        }
    }

    /// <summary>Continues with a checker that knows only the log. A test can do that once.</summary>
    public void RestartChecker() => _restarted = new NodeChecker(
        Side.Store, Side.Registry, Side.Checks, _ => true, Side.Environment, Side.Facts.CatchUp, Side.Time,
        NullLogger<NodeChecker>.Instance)
    {
        ForwardsNothing = false,
        Paths = Side.Facts.Paths,
    };

    public async ValueTask DisposeAsync()
    {
        if (_restarted is not null)
            await _restarted.DisposeAsync();
        await Side.DisposeAsync();
    }

    private static ServiceDefinition Service(int number, ushort checkPort, IEnumerable<ListedNode> nodes) => new(
        $"s{number}", [new IPAddress([203, 0, 113, (byte)number])], 80, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple,
        (ushort)(30_000 + number))
    {
        Nodes = new NodeList([.. nodes]),
        HealthCheck = new ServiceCheck { Type = CheckType.Http, Port = checkPort, DrainStatus = 503, IntervalMs = 1000, Rise = 1 },
    };

    private Task<CheckResult> ProbeAsync(CheckTarget target)
    {
        Checks++;
        return Answers($"w{target.EndPoint.Address.GetAddressBytes()[3]}", target.EndPoint.Port) is { } result
            ? Task.FromResult(result)
            : new TaskCompletionSource<CheckResult>().Task;
    }
}
