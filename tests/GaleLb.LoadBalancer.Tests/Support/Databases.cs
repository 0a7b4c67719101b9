using System.Net;
using GaleLb.Checks;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Forwarding;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>The service db with the static nodes a, b and c on a <see cref="NodeSide"/>. The test answers the checks.</summary>
internal sealed class Databases : IAsyncDisposable
{
    public static readonly CheckResult Primary = CheckResult.Passed;
    public static readonly CheckResult Standby = new(CheckOutcome.Failed, "standby") { Login = LoginOutcome.WrongRole };
    public static readonly CheckResult Full = new(CheckOutcome.Failed, "too many") { Login = LoginOutcome.Full };
    public static readonly CheckResult Denied = new(CheckOutcome.Failed, "wrong password") { Login = LoginOutcome.Refused };
    public static readonly CheckResult Stopped = ControlledGroup.Refused, Silent = ControlledGroup.NoAnswer;

    public static readonly ServiceDefinition Spread = new(
        "db", [IPAddress.Parse("203.0.113.1")], 5432, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 5432)
    {
        HealthCheck = new ServiceCheck { Type = CheckType.PostgreSql, User = "check", IntervalMs = 1000 },
    };

    public static readonly ServiceDefinition First = Spread with { Scheduler = Scheduler.First };

    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(100);

    private CheckResult?[] _answers = [];

    private Databases(ServiceDefinition[] services)
    {
        Side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        Array.ForEach(services, service => Side.Apply(new AddService(service)));
        for (byte i = 0; i < 3; i++)
        {
            IPAddress address = new([10, 99, 0, (byte)(1 + i)]);
            Side.Apply(new DefineNode(new($"{(char)('a' + i)}", address, 0, 100, [.. services.Select(service => service.Name)])));
        }

        Side.Checks.Run = (target, _) => _answers[target.EndPoint.Address.GetAddressBytes()[3] - 1] is { } answer
            ? Task.FromResult(answer)
            : Unanswered.Task;
    }

    public NodeSide Side { get; } = new();

    /// <summary>The end of the checks whose answer is null.</summary>
    public TaskCompletionSource<CheckResult> Unanswered { get; } = new();

    /// <summary>The nodes that get new connections, such as "ab".</summary>
    public string Ring => string.Concat(Side.State.Nodes.Values.Where(Side.State.Services["db"].HasInRing).Select(node => node.Name));

    public int Failures => Side.State.Events.Count(one => one.Kind is EventKind.NodeDown or EventKind.NodeSuspect);

    public static async Task<Databases> StartAsync(
        ServiceDefinition service, CheckResult a, CheckResult b, CheckResult c, params ServiceDefinition[] others)
    {
        Databases databases = new([service, .. others]);
        await databases.AnswerAsync(a, b, c);
        return databases;
    }

    /// <summary>Lets the nodes answer so for a while.</summary>
    /// <returns>The rings of that time in their order, such as "a b".</returns>
    public async Task<string> AnswerAsync(CheckResult? a, CheckResult? b, CheckResult? c, double seconds = 15)
    {
        _answers = [a, b, c];
        List<string> rings = [Ring];
        for (int round = 0; round < seconds * 1000 / Round.TotalMilliseconds; round++)
        {
            Side.Time.Advance(Round);
            await Side.Checker.RunOnceAsync(CancellationToken.None);
            await Side.RoundAsync();
            if (Ring != rings[^1])
                rings.Add(Ring);
        }

        return string.Join(' ', rings);
    }

    public ValueTask DisposeAsync() => Side.DisposeAsync();
}
