using GaleLb.Kube.Connecting;
using GaleLb.Kube.Model;
using GaleLb.Platform;

namespace GaleLb.Kube.Mirroring;

/// <inheritdoc cref="IClusterMirror"/>
internal sealed class ClusterMirror : IClusterMirror, IDisposable
{
    private readonly KindMirror<Service> _services;
    private readonly KindMirror<EndpointSlice> _slices;
    private readonly KindMirror<KubeNode> _nodes;
    private readonly Lock _lock = new();
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile ClusterSnapshot? _current;

    /// <summary>The last complete snapshot. It returns after an interruption in which nothing changed.</summary>
    private ClusterSnapshot? _last;

    public ClusterMirror(KubeApi api, LineLog log, TimeProvider time)
    {
        _services = new(ResourceKinds.Services, api, _ => Combine(), log, time);
        _slices = new(ResourceKinds.Slices, api, CombineSlice, log, time);
        _nodes = new(ResourceKinds.Nodes, api, _ => Combine(), log, time);
    }

    public ClusterSnapshot? Current => _current;

    /// <summary>Why the cluster cannot be followed; null if it can. A list that takes long is no problem.</summary>
    public string? Problem => _services.Problem ?? _slices.Problem ?? _nodes.Problem;

    /// <summary>Follows the cluster until it is stopped.</summary>
    public Task RunAsync(CancellationToken stop) => Loops.RunAsync(stop, _services.RunAsync, _slices.RunAsync, _nodes.RunAsync);

    public async Task WaitForChangeAsync(ClusterSnapshot? seen, CancellationToken cancellation)
    {
        while (true)
        {
            Task changed;
            lock (_lock)
            {
                if (!ReferenceEquals(_current, seen))
                    return;
                changed = _changed.Task;
            }

            await changed.WaitAsync(cancellation);
        }
    }

    public Task RefreshAsync(CancellationToken cancellation)
    {
        _services.Refresh();
        _slices.Refresh();
        _nodes.Refresh();
        return WaitForChangeAsync(null, cancellation);
    }

    public void Dispose()
    {
        _services.Dispose();
        _slices.Dispose();
        _nodes.Dispose();
    }

    /// <summary>The pods of other Services wake nobody. Their slices enter the snapshot with the next change that matters.</summary>
    private void CombineSlice(ObjectKey? key)
    {
        lock (_lock)
        {
            if (key is not { } slice || _current is not { } seen)
            {
                Combine();
                return;
            }

            EndpointSlice?[] versions = [seen.Slices.GetValueOrDefault(slice), _slices.Current?.GetValueOrDefault(slice)];
            if (versions.Any(version => version is not null && seen.Services.ContainsKey(version.Owner)))
                Combine();
        }
    }

    private void Combine()
    {
        lock (_lock)
        {
            ClusterSnapshot? now = null;
            if ((_services.Current, _slices.Current, _nodes.Current) is ({ } services, { } slices, { } nodes))
            {
                now = new ClusterSnapshot(services, slices, nodes);
                now = _last = now == _last ? _last : now;
            }

            if (ReferenceEquals(now, _current))
                return;
            _current = now;
            _changed.SetResult();
            _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }
}
