using System.Collections.Concurrent;
using System.Collections.Immutable;

namespace GaleLb.E2E.Tests.Soak;

/// <summary>Judges what clients saw by what the test did. It has no access to GaleLB. <see cref="Promises"/> has the exceptions.</summary>
internal sealed class Oracle(SetUp setUp, bool isPatient)
{
    /// <summary>Servers that stand still for so long fail a check. Those of the fixed case must fail four.</summary>
    private readonly TimeSpan _longStall = TimeSpan.FromSeconds(isPatient ? 2.5 : 0.8);

    private readonly List<(int Service, DateTime From, DateTime To)> _outages = [];
    private readonly List<(int Service, DateTime From, DateTime To)> _interruptions = [];
    private readonly HashSet<(int Service, int Server)> _ending = [];
    private readonly HashSet<(int Service, int Server)> _alsoInUse = [];
    private readonly List<(int Service, DateTime From, DateTime To)> _steady = [];
    private readonly Dictionary<int, ImmutableArray<int>> _inUse = [];
    private readonly ConcurrentQueue<(DateTime From, DateTime To)> _stalls = [];
    private DateTime _stepBegan = DateTime.UtcNow;

    /// <summary>The seconds until another replica serves: failover_time and one further election, or the times of bgp.md.</summary>
    public double Takeover => (2 * setUp.FailoverTime) + (setUp.Failover == Failover.Bgp ? 6 : 0);

    /// <summary>The number of failures that only a stall explains.</summary>
    public int ExcusedByStalls { get; private set; }

    /// <summary>Whether a stall has excused nearly everything in a part of this step.</summary>
    public bool HadLongStall =>
        _stalls.Any(stall => stall.To - stall.From >= _longStall && stall.To.AddSeconds(Promises.Recovery) > _stepBegan);

    /// <summary>Returns the addresses for which the output of address_probe.py has two machines in three rounds in a row.</summary>
    public static IEnumerable<string> HeldTwice(string probe)
    {
        var rounds = probe.Split("\n\n").Select(round => round.Split('\n', StringSplitOptions.RemoveEmptyEntries).Distinct()
            .CountBy(line => line.Split(' ')[0]).Where(count => count.Value > 1).Select(count => count.Key).ToList()).ToList();
        return rounds.Skip(2).SelectMany((round, n) => round.Intersect(rounds[n]).Intersect(rounds[n + 1])).Distinct();
    }

    public bool HadStall => _stalls.Any(stall => stall.To.AddSeconds(Takeover) >= _stepBegan);

    public bool IsCopied(DefinedService service) => service.IsDirect || (setUp.HasSourceAddresses && !service.IsFloating);

    /// <summary>Returns the writer, the holder or the server of a persistent client, as it was before this step.</summary>
    public int ServerOf(DefinedService service) => _inUse[service.Number][0];

    public void Expect(DefinedService service, ImmutableArray<int> servers) => _inUse[service.Number] = servers;

    public void Stalled(DateTime from, DateTime to) => _stalls.Enqueue((from, to));

    /// <summary>Lets new connections fail from a moment on, until some seconds from now.</summary>
    public void AllowOutage(DefinedService service, DateTime from, double seconds) =>
        _outages.Add((service.Number, from, isPatient ? DateTime.MaxValue : DateTime.UtcNow.AddSeconds(seconds)));

    /// <summary>The same, but only for connections whose SYN was answered.</summary>
    public void AllowInterruptedHandshakes(DefinedService service, DateTime from, double seconds) =>
        _interruptions.Add((service.Number, from, DateTime.UtcNow.AddSeconds(seconds)));

    public void AllowEnd(DefinedService service, params IEnumerable<int> servers) =>
        _ending.UnionWith(servers.Select(server => (service.Number, server)));

    public void AllowServers(DefinedService service, IEnumerable<int> servers) =>
        _alsoInUse.UnionWith(servers.Select(server => (service.Number, server)));

    /// <summary>Nothing changes in this time, so a connection that begins in it cannot be one that the event ends.</summary>
    public void DemandSteady(DefinedService service, DateTime from, DateTime to) => _steady.Add((service.Number, from, to));

    /// <summary>The server of a connection is unknown between its handshake and its first answer.</summary>
    public bool MayEnd(WatchedConnection connection) => _ending.Any(
        pair => pair.Service == connection.Service.Number && (pair.Server == connection.Server || connection.Server == 0));

    /// <summary>Lets no further connection fail. The cluster has recovered.</summary>
    public void EndOutages()
    {
        _outages.Clear();
        _interruptions.Clear();
        _ending.Clear();
    }

    public void BeginStep()
    {
        _alsoInUse.Clear();
        _steady.Clear();
        _stepBegan = DateTime.UtcNow;
    }

    /// <summary>Returns the rule that a connection breaks, or null.</summary>
    public string? Judge(WatchedConnection connection)
    {
        var service = connection.Service;
        var isSteady = _steady.Exists(s => s.Service == service.Number && s.From < connection.OpenedAt && connection.FailedAt < s.To);
        var broken = connection switch
        {
            { IsCorrupt: true } => "wrong bytes",
            { Failure: null } when connection.OpenedAt < _stepBegan || _alsoInUse.Contains((service.Number, connection.Server)) => null,
            { Failure: null } when _inUse[service.Number].Contains(connection.Server) => null,
            { Failure: null } when service.HasWriter => "the writer changed without a cause",
            { Failure: null } when service.IsFloating => "a floating address moved without a cause",
            { Failure: null } when service.IsPersistent => "a persistent client changed its server without a cause",
            { Failure: null } => "a server out of use got a connection",
            _ when (connection.HadHandshake || service.IsUdp) && MayEnd(connection) && !isSteady => null,
            { Server: > 0 } => "an open connection ended",
            _ when _outages.Exists(Covers) || (connection.HadHandshake && _interruptions.Exists(Covers)) => null,
            _ => "a new connection failed",
        };
        if (broken is null || connection.IsCorrupt || !_stalls.Any(stall => Explains(stall, connection)))
        {
            return broken;
        }

        ExcusedByStalls++;
        return null;

        bool Covers((int Service, DateTime From, DateTime To) time) =>
            time.Service == service.Number && time.From <= connection.FailedAt && connection.OpenedAt <= time.To;
    }

    /// <summary>A short stall can cost a lease, which only copied connections survive. A long one can take servers out.</summary>
    private bool Explains((DateTime From, DateTime To) stall, WatchedConnection connection)
    {
        if (stall.From > (connection.Failure is null ? connection.AliveAt : connection.FailedAt))
        {
            return false;
        }

        if (connection is { Failure: null, Service.IsFloating: true } && _stepBegan <= stall.To.AddSeconds(Takeover))
        {
            return true;
        }

        var isUncopied = connection.Server == 0 || !IsCopied(connection.Service) || connection.OpenedAt > stall.From.AddSeconds(-0.2);
        return stall.To - stall.From >= _longStall
            ? (connection.Failure is null ? _stepBegan : connection.AliveAt) <= stall.To.AddSeconds(Promises.Recovery)
            : connection.Failure is not null && isUncopied && connection.AliveAt <= stall.To.AddSeconds(Takeover);
    }
}
