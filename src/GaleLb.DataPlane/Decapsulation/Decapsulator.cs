using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Pins;
using GaleLb.DataPlane.Programs;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Decapsulation;

/// <summary>Where the packet program of a node runs.</summary>
public enum DecapsulationHook
{
    /// <summary>TC, which resets no link. Before Linux 6.6 generic XDP, and native XDP only on a veth.</summary>
    Auto,

    /// <summary>Native XDP if possible, otherwise generic XDP. Most NICs reset their link for native XDP.</summary>
    Xdp,
    Tc,
}

/// <summary>
/// Runs the packet program of a node on one interface, in XDP or TC. The program decapsulates L3 packets for the node's service
/// addresses. It is not pinned, so it is removed when the process ends, even by a crash.
/// </summary>
/// <remarks>Acts in the network namespace of the thread that makes it. Not thread-safe.</remarks>
public sealed class Decapsulator : IDisposable
{
    private readonly BpfMap _addresses;
    private readonly BpfMap _outcomes;
    private readonly BpfProgram _program;
    private readonly Dictionary<GaleAddress, GaleNodeRole> _held = [];
    private readonly HashSet<uint> _overtaken = [];

    private Decapsulator(BpfMap addresses, BpfMap outcomes, BpfProgram program, IDisposable hook, XdpMode mode)
    {
        _addresses = addresses;
        _outcomes = outcomes;
        _program = program;
        Hook = hook;
        Mode = mode;
    }

    public XdpMode Mode { get; }

    /// <summary>Whether no other program has detached it.</summary>
    public bool IsAttached => Hook is XdpHook xdp ? xdp.IsAttached : ((BpfLink)Hook).ReadInfo().Ifindex != 0;

    /// <summary>An <see cref="XdpHook"/>, or a <see cref="BpfLink"/> in TC.</summary>
    internal IDisposable Hook { get; private set; }

    /// <param name="device">Where the packets come in.</param>
    /// <param name="wanted">Interfaces without Ethernet headers (WireGuard, TUN) always use TC.</param>
    /// <param name="warnings">Receives warnings, for example that only generic XDP is available.</param>
    /// <exception cref="DataPlaneException">No privilege, a kernel too old, or another XDP program is on the interface.</exception>
    public static Decapsulator Attach(Link device, DecapsulationHook wanted, List<string> warnings) =>
        Attach(device, wanted, Environment.OSVersion.Version, warnings);

    internal static Decapsulator Attach(Link device, DecapsulationHook wanted, Version kernel, List<string> warnings)
    {
        HostRequirements.Check(needsBtf: false);
        bool hasTc = kernel >= HostRequirements.TcLinkFloor;
        if (device.IsHeaderless)
        {
            HostRequirements.CheckTcLink(
                kernel,
                $"{device.Name} has no Ethernet headers, so \"xdp\" is not possible; use a tunnel device of the kernel (\"kernel\")");
        }
        else if (wanted == DecapsulationHook.Tc)
        {
            HostRequirements.CheckTcLink(kernel);
        }
        else if (wanted == DecapsulationHook.Xdp || (!hasTc && device.Kind == "veth"))
        {
            return AttachAnyXdp(device, hasTc, warnings);
        }
        else if (!hasTc)
        {
            return Attach(device, XdpMode.Generic, warnings);
        }
        return Attach(device, XdpMode.Tc, warnings);
    }

    private static Decapsulator AttachAnyXdp(Link device, bool hasTc, List<string> warnings)
    {
        Decapsulator attached = Attach(device, XdpMode.Auto, warnings);
        if (attached.Mode == XdpMode.Generic && hasTc)
            warnings.Add("decapsulation = \"tc\" is faster");
        return attached;
    }

    /// <param name="mode">With Auto, native XDP if possible, otherwise generic XDP.</param>
    private static Decapsulator Attach(Link device, XdpMode mode, List<string> warnings)
    {
        bool isInTc = mode == XdpMode.Tc;
        using Rollback rollback = new();
        using BpfObject loading = GaleNodeObject.Open();
        try
        {
            loading.SkipProgram(isInTc ? GaleNodeObject.XdpUnwrap : GaleNodeObject.TcUnwrap);
            if (device.IsHeaderless)
                loading.SetSection(".rodata.headerless", 1u);
            loading.Load();
            BpfProgram unwrap = Undone(loading.OpenProgram(isInTc ? GaleNodeObject.TcUnwrap : GaleNodeObject.XdpUnwrap));
            BpfMap roles = Undone(loading.OpenMap(GaleNodeObject.Addresses));
            BpfMap counters = Undone(loading.OpenMap(GaleNodeObject.Outcomes));
            XdpHook? xdp = isInTc ? null : XdpHook.Attach(unwrap, device, pin: null, mode, warnings, rollback);
            IDisposable attached = xdp is null ? Tcx.Attach(new TcHook(device.Ifindex, TcAttachPoint.Ingress), unwrap) : xdp;
            rollback.Keep();
            return new Decapsulator(roles, counters, unwrap, attached, xdp?.Mode ?? XdpMode.Tc);
        }
        catch (BpfException e)
        {
            throw new DataPlaneException($"the kernel refused the node's packet program: {e.Message}", e);
        }

        T Undone<T>(T opened)
            where T : IDisposable
        {
            rollback.OnFailure(opened.Dispose);
            return opened;
        }
    }

    /// <summary>Starts to decapsulate packets to an own address if the inner packet is for a service address.</summary>
    public void Hold(IPAddress own, ImmutableArray<IPAddress> services)
    {
        Dictionary<GaleAddress, GaleNodeRole> wanted = services.Distinct().ToDictionary(GaleAddress.From, _ => GaleNodeRole.Service);
        GaleAddress end = GaleAddress.From(own);
        wanted[end] = wanted.GetValueOrDefault(end) | GaleNodeRole.TunnelEnd;
        foreach ((GaleAddress address, GaleNodeRole role) in wanted)
        {
            if (_held.GetValueOrDefault(address) == role)
                continue;
            _addresses.Update(address, role);
            _held[address] = role;
        }

        foreach (GaleAddress address in _held.Keys.Except(wanted.Keys).ToArray())
        {
            _addresses.Delete(address);
            _held.Remove(address);
        }
    }

    /// <summary>Overtakes each program that has taken the first place in TC, but only once. Names those that stay ahead.</summary>
    public string[] KeepFirst()
    {
        if (Hook is not BpfLink link)
            return [];
        TcHook hook = new(link.ReadInfo().Ifindex, TcAttachPoint.Ingress);
        uint[] ahead = [.. Tcx.Query(hook).TakeWhile(id => id != _program.Info.Id)];
        if (_overtaken.IsSupersetOf(ahead))
            return [.. ahead.Select(BpfProgram.Describe)];
        Hook = Tcx.Move(hook, link, _program);
        link.Detach();
        link.Dispose();
        _overtaken.UnionWith(ahead);
        return [];
    }

    /// <summary>Packet counts by result, since the program was attached.</summary>
    public ImmutableSortedDictionary<GaleNodeOutcome, ulong> ReadPackets()
    {
        GaleCounter[] perCpu = new GaleCounter[BpfObject.PossibleCpus];
        ImmutableSortedDictionary<GaleNodeOutcome, ulong>.Builder packets =
            ImmutableSortedDictionary.CreateBuilder<GaleNodeOutcome, ulong>();
        foreach (GaleNodeOutcome outcome in Enum.GetValues<GaleNodeOutcome>())
        {
            _outcomes.TryLookUpPerCpu((uint)outcome, perCpu.AsSpan());
            packets[outcome] = perCpu.Aggregate(0ul, (sum, one) => sum + one.Packets);
        }

        return packets.ToImmutable();
    }

    public void Dispose()
    {
        // Closing is not enough: a process that is being started may hold a copy of the link.
        (Hook as BpfLink)?.Detach();
        Hook.Dispose();
        _program.Dispose();
        _addresses.Dispose();
        _outcomes.Dispose();
    }
}
