using System.Collections.Immutable;
using GaleLb.DataPlane.Probes;
using GaleLb.State.Forwarding;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>Reads the handshakes of clients also between two rounds, and keeps them for the next one. Thread-safe.</summary>
/// <param name="observer">Null if the data plane is off.</param>
internal sealed class SharedHandshakes(IPathObserver? observer)
{
    private readonly Lock _gate = new();
    private ImmutableArray<PathHandshakes> _kept = [];
    private long _answers;

    /// <summary>Returns a number that grows whenever a node has answered a client, even with a refusal.</summary>
    public long CountAnswers()
    {
        lock (_gate)
        {
            Read();
            return _answers;
        }
    }

    /// <inheritdoc cref="IPathObserver.TakeHandshakes"/>
    public ImmutableArray<PathHandshakes> Take()
    {
        lock (_gate)
        {
            Read();
            ImmutableArray<PathHandshakes> taken = _kept;
            _kept = [];
            return taken;
        }
    }

    private void Read()
    {
        ImmutableArray<PathHandshakes> read = observer?.TakeHandshakes() ?? [];
        _answers += read.Sum(path => path.Counts.Answered + path.Counts.Refused + path.Counts.Completed);
        _kept = _kept.IsEmpty ? read : Merge([.. _kept, .. read]);
    }

    private static ImmutableArray<PathHandshakes> Merge(PathHandshakes[] all)
    {
        Dictionary<ServiceId, ulong> packets = [];
        foreach (PathHandshakes path in all)
            packets[path.Service] = path.ServicePackets;
        IEnumerable<PathHandshakes> sums = all.GroupBy(path => (path.Service, path.Node), (_, reads) => reads.Aggregate(Add));
        return [.. sums.Select(path => path with { ServicePackets = packets[path.Service] })];

        static PathHandshakes Add(PathHandshakes earlier, PathHandshakes later) =>
            later with { Counts = earlier.Counts.Plus(later.Counts), Client = later.Client ?? earlier.Client };
    }
}
