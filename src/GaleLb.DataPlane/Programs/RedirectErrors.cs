using System.Runtime.CompilerServices;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Maps;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Pins;

namespace GaleLb.DataPlane.Programs;

/// <summary>
/// Counts frames that XDP sent from a public interface but that were not transmitted, since this process started.
/// </summary>
internal sealed class RedirectErrors : IDisposable
{
    private const int Enough = 10;
    private const int Tolerable = 100;

    /// <summary>The indexes of the map errors.</summary>
    private const uint All = 0, Refused = 1, Refuser = 2;

    private readonly KernelMaps _maps;
    private readonly Link _target;
    private readonly BpfMap _errors;
    private readonly ulong _forwardedBefore;
    private readonly List<BpfLink> _links = [];
    private ulong _refused;

    private RedirectErrors(BpfObject obj, KernelMaps maps, Link target)
    {
        _maps = maps;
        _target = target;
        _errors = obj.OpenMap("errors");
        _forwardedBefore = Forwarded;
        foreach (string name in obj.Programs)
        {
            using BpfProgram program = obj.OpenProgram(name);
            _links.Add(BpfLink.AttachTracing(program));
        }
    }

    public ulong Count => Read(All);

    /// <summary>A warning if more frames are lost than a queue that is full for a moment explains; otherwise null.</summary>
    public string? Warning => Count >= Enough && Count > Forwarded / Tolerable
        ? $"more than one in {Tolerable} packets that XDP forwards is not transmitted by {_target.Name} (galelb_redirect_errors_total): "
        + "its queues are full, or it has no link"
        : null;

    private ulong Forwarded =>
        CounterReader.ReadPackets(_maps, GaleReason.ForwardedL4) + CounterReader.ReadPackets(_maps, GaleReason.ForwardedL3)
        + CounterReader.ReadPackets(_maps, GaleReason.ForwardedL2);

    /// <summary>Returns null and adds a warning if the kernel does not support it. Forwarding works without it.</summary>
    /// <param name="from">The interfaces whose frames XDP redirects, and the ports of bonds.</param>
    public static RedirectErrors? Attach(KernelMaps maps, IEnumerable<Link> from, Link target, List<string> warnings)
    {
        try
        {
            using BpfObject obj = GaleObject.OpenErrors();
            Ports ports = default;
            int count = 0;
            foreach (Link port in from.Take(Ports.Max))
                ports[count++] = (uint)port.Ifindex;
            obj.SetSection(".rodata.ifindexes", ports);
            obj.SetSection(".rodata.namespace", ThisNamespace.ReadNumber());
            obj.Load();
            return new RedirectErrors(obj, maps, target);
        }
        catch (BpfException e)
        {
            warnings.Add($"failed XDP redirects are not counted: {e.Message}");
            return null;
        }
    }

    /// <summary>
    /// Returns the index of an interface that has refused frames since the last call; null if none has. A full queue is no refusal. Not
    /// thread-safe.
    /// </summary>
    public int? TakeRefuser()
    {
        (ulong before, _refused) = (_refused, Read(Refused));
        if (_refused == before)
            return null;
        return Read(Refuser) is > 0 and ulong named ? (int)named : _target.Ifindex;
    }

    public void Dispose()
    {
        _links.ForEach(l => l.Dispose());
        _errors.Dispose();
    }

    private ulong Read(uint kind) => _errors.TryLookUp(kind, out ulong count) ? count : 0;

    [InlineArray(Max)]
    private struct Ports
    {
        public const int Max = 32;

        private uint _first;
    }
}
