using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Layout;

/// <summary>The compiled packet programs of a replica, and the names of their maps and programs.</summary>
public static class GaleObject
{
    /// <summary>The section with <see cref="GaleOptions"/>.</summary>
    public const string Options = ".rodata.options";

    public const string XdpPublic = "gale_xdp_public";

    /// <summary>The counterpart of <see cref="XdpPublic"/> in TC.</summary>
    public const string TcPublic = "gale_tc_public";
    public const string XdpPass = "gale_xdp_pass";
    public const string TcPrivate = "gale_tc_private";

    /// <summary>For clients and nodes on the replica's own machine. Only the object for TC without tracing has them.</summary>
    public const string TcLoopback = "gale_tc_loopback", TcTurn = "gale_tc_turn", TcHeld = "gale_tc_held";

    /// <summary>For floating addresses. Only the object for TC without tracing has them.</summary>
    public const string FenceIn = "gale_fence_in", FenceOut = "gale_fence_out";

    /// <summary>Removes expired flows, one slot per run. It is not attached, but run by <see cref="Flows.FlowSweeper"/>.</summary>
    public const string Sweep = "gale_sweep";

    /// <summary>Ends one flow per run. It is not attached, but run by <see cref="Flows.FlowEnder"/>.</summary>
    public const string End = "gale_end";

    /// <summary>
    /// In <see cref="OpenMove"/>: moves flows from a table of another size, one slot per run. It is not attached.
    /// </summary>
    public const string Move = "gale_move";

    /// <summary>In <see cref="OpenCopies"/>: inserts one copy of another replica's flow per run. It is not attached.</summary>
    public const string Copy = "gale_copy";

    /// <summary>Maps that only the objects from <see cref="OpenTraced"/> contain.</summary>
    public static IReadOnlyList<string> TraceMaps { get; } = ["trace_scratch", "traces"];

    /// <summary>Maps that each load of the programs has for itself. They are not pinned.</summary>
    public static IReadOnlyList<string> OwnMaps { get; } =
        ["cpu_memories", "former_table", "former_addresses", "former_starts", "former_cookies",
            "move", "copies", "copying", "node_ports", "closings", "datagram_parts"];

    /// <summary>Opens the object without loading it.</summary>
    public static BpfObject Open(PublicHook hook) => EmbeddedObject.Open(hook == PublicHook.Xdp ? "galelb" : "galelb_tc");

    /// <summary>Opens the same programs, compiled with tracing.</summary>
    public static BpfObject OpenTraced(PublicHook hook) => EmbeddedObject.Open(hook == PublicHook.Xdp ? "galelb_trace" : "galelb_tc_trace");

    /// <summary>Opens the program that moves flows to a new table.</summary>
    public static BpfObject OpenMove() => EmbeddedObject.Open("flow_migration");

    /// <summary>Opens the program that inserts copies of other replicas' flows.</summary>
    public static BpfObject OpenCopies() => EmbeddedObject.Open("flow_copies");

    /// <summary>Counts failed XDP redirects. All of its programs must be attached.</summary>
    public static BpfObject OpenErrors() => EmbeddedObject.Open("redirect_errors");

    /// <summary>The name of the program for clients' packets.</summary>
    public static string Public(PublicHook hook) => hook == PublicHook.Xdp ? XdpPublic : TcPublic;
}
