using System.Collections.Immutable;
using GaleLb.Configuration;
using GaleLb.DataPlane.Addresses;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State;
using GaleLb.State.Addresses;

namespace GaleLb.LoadBalancer.Addresses;

/// <summary>Describes why clients of a service address may get no answer here, and logs when that begins and ends.</summary>
internal sealed class AddressWarnings(
    Func<FitnessView> fitness, Func<ImmutableArray<AddressConflict>> conflicts, TimeProvider time, ILogger<AddressWarnings> log)
    : PeriodicWork(TimeSpan.FromSeconds(1), time, log)
{
    private const int NamesMax = 5;

    /// <summary>The leader needs some seconds to follow the files.</summary>
    private const int DifferingRoundsMax = 5;

    private ImmutableArray<string> _logged = [];
    private volatile int _differingRounds;

    public Func<ClusterState> ReadState { get; init; } = static () => ClusterState.Empty;

    /// <summary>That of this replica's file; null if it asks for no leases.</summary>
    public FailoverTime? Configured { get; set; }

    public ImmutableArray<string> Read() =>
    [
        .. UnreachedWarnings(),
        .. _differingRounds > DifferingRoundsMax ? FailoverTimeWarnings() : [],
        .. NetworkWarnings.Of(fitness(), ReadState()),
        .. conflicts().GroupBy(c => (c.Mac, c.Interface)).Select(
            machine => $"another machine, {machine.Key.Mac} on {machine.Key.Interface}, also answers for "
                + $"{List([.. machine.Select(c => c.Address.ToString()).Order(StringComparer.Ordinal)])}; remove the address there, or "
                + "stop the program that adds it, such as keepalived"),
    ];

    private string[] UnreachedWarnings()
    {
        if (fitness().Unreached is not { IsEmpty: false } services)
            return [];
        string noun = services.Length == 1 ? "service" : "services";
        return [$"this replica reaches no node of {noun} {List(services)}; check routes and firewalls between it and the nodes"];
    }

    private string[] FailoverTimeWarnings()
    {
        ClusterState state = ReadState();
        FailoverTime granted = state.FailoverTimes.Granted;
        if (Configured is not { } own || own == granted || !state.IsBootstrapped)
            return [];
        string advice = state.StateVersion < StateVersions.FailoverTimes
            ? $"it needs state version {StateVersions.FailoverTimes}, so finish the upgrade or remove the key"
            : "the longest one of all ready replicas applies, so give all of them the same value and restart them";
        return [$"failover_time is {DurationText.Format(own.Wait)} here, but {DurationText.Format(granted.Wait)} in the cluster; {advice}"];
    }

    protected override ValueTask RoundAsync(CancellationToken stop)
    {
        _differingRounds = FailoverTimeWarnings().Length == 0 ? 0 : _differingRounds + 1;
        ImmutableArray<string> now = Read();
        foreach (string warning in _logged.Except(now, StringComparer.Ordinal))
            Log.LogInformation("This warning no longer applies: {Warning}", warning);
        foreach (string warning in now.Except(_logged, StringComparer.Ordinal))
            Log.LogWarning("{Warning}", warning);
        _logged = now;
        return ValueTask.CompletedTask;
    }

    internal static string List(ImmutableArray<string> names) =>
        string.Join(", ", names.Take(NamesMax)) + (names.Length > NamesMax ? $" and {names.Length - NamesMax} more" : "");
}
