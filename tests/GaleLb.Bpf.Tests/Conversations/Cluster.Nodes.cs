using System.Net;
using System.Net.Sockets;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests.Conversations;

/// <summary>What a node does with the SYN of a new connection.</summary>
internal enum Reception
{
    Accepts,
    Resets,
    SendsError,
    IsSilent,
}

/// <content>Nodes that refuse SYNs or leave them unanswered. Their open connections go on.</content>
internal sealed partial class Cluster
{
    private readonly (Reception Reception, long UntilMs)[] _faults = new (Reception, long)[Replica.Nodes];

    /// <summary>The nodes that may have got or refused a SYN of a replica since they last accepted one.</summary>
    private readonly HashSet<(Replica Replica, IPEndPoint Node)> _doubted = [];
    private int[] _ring = [.. Enumerable.Range(0, Replica.Nodes)];

    /// <summary>What the replica itself has answered to the last packet of a client.</summary>
    private ParsedFrame? _ownAnswer;

    public static int NumberOf(IPEndPoint node) => node.Address.GetAddressBytes()[^1];

    public bool IsDrained(IPEndPoint node) => !_ring.Contains(NumberOf(node));

    /// <summary>Returns the ACK with which the replica has answered the client's last packet in place of a drained node.</summary>
    public Segment? ChallengeFor(Route route) =>
        _ownAnswer is { TcpFlags: PacketBuilder.Ack, ChecksumsRight: true } ack && ack.Destination.Equals(route.Client)
        && IsDrained(route.Node)
            ? new Segment(PacketBuilder.Ack, ack.Sequence, ack.Acknowledged)
            : null;

    public void Fail(int node, Reception reception, int forMs)
    {
        Time.Note(null, $"node {node} has the fault {reception} for {forMs} ms");
        _faults[node] = (reception, Time.NowMs + forMs);
    }

    public Reception ReceptionOf(IPEndPoint node)
    {
        (Reception reception, long untilMs) = _faults[NumberOf(node)];
        return Time.NowMs < untilMs ? reception : Reception.Accepts;
    }

    /// <summary>Returns the nodes in the ring of a client.</summary>
    public IPEndPoint[] NodesOf(IPEndPoint client) =>
        Array.ConvertAll(_ring, node => new IPEndPoint(World.Node(client.AddressFamily == AddressFamily.InterNetwork, node), 8080));

    /// <summary>Returns the node that the ring names for the connection of a client.</summary>
    public IPEndPoint NodeOf(IPEndPoint client)
    {
        IPEndPoint service = World.Vip(client.AddressFamily == AddressFamily.InterNetwork);
        return NodesOf(client)[RingModel.Slot(client, service, PacketBuilder.Tcp, sourceOnly: false, World.Seed) % _ring.Length];
    }

    /// <summary>Whether the holder of the service address may have a reason to prefer another node.</summary>
    public bool IsDoubted(IPEndPoint node) => _doubted.Contains((_replicas[_holder], node));

    /// <summary>Follows the first SYN/ACK of a flow that the holder has opened and returned.</summary>
    public void NoteAccepted(IPEndPoint node) => _doubted.Remove((_replicas[_holder], node));

    /// <summary>Lets a node refuse a SYN. Returns its route to another node, or whether the client gets the refusal.</summary>
    public (Route? Moved, bool IsTold) Refuse(Route route, Segment syn, bool byError)
    {
        Replica replica = HolderOf(route.Source);
        byte[] refusal = byError
            ? _errors.PortUnreachable(Build(route.Source, route.Node, route.Protocol, syn))
            : Build(route.Node, route.Source, route.Protocol, new Segment(PacketBuilder.Rst | PacketBuilder.Ack, 0, syn.End + 1));
        byte[]? after = Run(replica, GaleObject.TcPrivate, refusal);
        // A packet for a client keeps its MAC addresses.
        bool isTold = after is not null && after.AsSpan(0, 12).SequenceEqual(refusal.AsSpan(0, 12));
        ParsedFrame? left = after is null || isTold ? null : ParsedFrame.From(after);
        bool isSame = left is { TcpFlags: PacketBuilder.Syn, ChecksumsRight: true, Payload: [] } && left.Sequence == syn.Sequence;
        Route? moved = isSame ? route with { Source = left!.Source, Node = left.Destination } : null;
        _doubted.Add((replica, route.Node));
        if (moved is not null)
            _doubted.Add((replica, moved.Node));
        string result = isTold ? "returned" : moved?.ToString() ?? "dropped";
        Time.Note(route.Client.Address, $"refusal of {route.Node} to {route.Source} at {replica.Name}: {result}");
        return (moved, isTold);
    }
}
