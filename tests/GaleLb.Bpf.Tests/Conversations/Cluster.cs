using System.Net;
using System.Net.Sockets;
using GaleLb.Bpf.Tests.Fuzz;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests.Conversations;

/// <summary>
/// Two replicas that copy their flows. Clients' packets reach the holder of the service address, and those of nodes the holder of their
/// source address. After a move, each replica therefore sees one direction of the older flows, as with BGP.
/// </summary>
internal sealed partial class Cluster
{
    public const int SweepMs = 5_000;

    /// <summary>After a source address has moved, passes delete no copies for so long.</summary>
    private const int ContestedMs = 10_000;

    private readonly Replica[] _replicas;
    private readonly CopyStream[] _streams;
    private readonly FrameFactory _errors;

    /// <summary>For each client with a cookie, by how much its acknowledgements exceed the node's numbers.</summary>
    private readonly Dictionary<IPEndPoint, uint> _shifts = [];
    private readonly HashSet<IPEndPoint> _dnsClients = [];
    private int _holder;
    private bool _holdsAllSources;

    public Cluster(ReplicaPair pair, int seed = 0)
    {
        Random random = new(seed);
        (_replicas, _errors) = (pair.Replicas, new FrameFactory(random));
        _replicas[0].Reset(_replicas[1]);
        _replicas[1].Reset(_replicas[0]);
        _streams = [new(_replicas[0], _replicas[1], Time, random.Next(1, 20)), new(_replicas[1], _replicas[0], Time, random.Next(1, 20))];
        foreach ((Replica replica, CopyStream stream) in _replicas.Zip(_streams))
        {
            stream.Delivered += WakeStreams;
            Time.Every(SweepMs, random.Next(SweepMs), () => replica.At(Time.NowMs).Sweep());
            Time.Every(CopyStream.PassMs, random.Next(CopyStream.PassMs / 2, CopyStream.PassMs), () => SendPass(stream));
        }
    }

    public Timeline Time { get; } = new();

    public IEnumerable<Replica> Replicas => _replicas.Select(replica => replica.At(Time.NowMs));

    /// <summary>The replica that gets the packets of clients.</summary>
    public Replica Holder => _replicas[_holder].At(Time.NowMs);

    /// <summary>The replica that does not.</summary>
    public Replica Other => _replicas[1 - _holder].At(Time.NowMs);

    /// <summary>When an address has last moved.</summary>
    public long MovedMs { get; private set; } = -1;

    public long SourcesMovedMs { get; private set; } = -ContestedMs;

    /// <summary>When a replica has last sent all its flows.</summary>
    public long PassedMs { get; private set; } = -1;

    public long Packets { get; private set; }

    /// <summary>How many segments have passed with the numbers of a cookie.</summary>
    public long Translated { get; private set; }

    /// <summary>Moves the service address to the other replica, which first gets its source addresses back.</summary>
    public void Move()
    {
        if (_holdsAllSources)
            MoveSources();
        Flush();
        _holder = 1 - _holder;
        Time.Note(null, $"the service address moves to {Holder.Name}");
    }

    /// <summary>Gives the holder the other replica's source addresses, as when that one is drained, or gives them back.</summary>
    public void MoveSources()
    {
        Flush();
        (_holdsAllSources, SourcesMovedMs) = (!_holdsAllSources, Time.NowMs);
        Holder.Copier.Hold([.. Holder.Sources, .. _holdsAllSources ? Other.Sources : []], TimeSpan.MaxValue);
        Other.Copier.Hold([.. _holdsAllSources ? [] : Other.Sources], TimeSpan.MaxValue);
        Time.Note(null, $"the source addresses of {Other.Name} {(_holdsAllSources ? "move away" : "return")}");
        foreach (CopyStream stream in _streams)
            SendPass(stream);
    }

    /// <summary>Takes a node out of the rings, and all others into them.</summary>
    public void Drain(int node)
    {
        Time.Note(null, $"node {node} is drained");
        _ring = [.. Enumerable.Range(node + 1, Replica.Nodes - 1).Select(other => other % Replica.Nodes)];
        foreach (Replica replica in _replicas)
        {
            replica.Rig.PutRing(0, slot => (ushort)_ring[slot % _ring.Length]);
            replica.Rig.PutRing(1, slot => (ushort)(World.FirstSix + _ring[slot % _ring.Length]));
        }
    }

    /// <inheritdoc cref="Replica.Disconnect"/>
    public bool Disconnect(Replica replica, Route route)
    {
        Time.Note(route.Client.Address, $"{replica.Name} is told to disconnect the client");
        bool wasOpen = replica.At(Time.NowMs).Disconnect(route);
        WakeStreams();
        return wasOpen;
    }

    /// <summary>
    /// Makes a handshake during a flood, up to the node's SYN/ACK. From then on, segments have the node's numbers for the caller, and
    /// arrive only if a replica has translated them. Returns null if a step fails.
    /// </summary>
    /// <param name="first">The number of the client's first byte, and likewise <paramref name="nodeFirst"/>.</param>
    /// <param name="isRefused">Whether the first node refuses the SYN. If the client is told, it connects again.</param>
    public Route? OpenWithCookie(IPEndPoint client, uint first, uint nodeFirst, bool isRefused = false)
    {
        IPEndPoint service = World.Vip(client.AddressFamily == AddressFamily.InterNetwork);
        CookieRig.SetFlooded(Holder.Rig, true);
        byte[]? answer = Run(Holder, GaleObject.XdpPublic, Build(client, service, PacketBuilder.Tcp, new(PacketBuilder.Syn, first - 1)));
        CookieRig.SetFlooded(Holder.Rig, false);
        if (answer is null || ParsedFrame.From(answer) is not { TcpFlags: PacketBuilder.Syn | PacketBuilder.Ack, Sequence: var cookie })
            return null;
        Time.Note(client.Address, $"{Holder.Name} sends a cookie");
        if (FromClient(client, PacketBuilder.Tcp, new Segment(PacketBuilder.Ack, first, cookie + 1)) is not { } route)
            return null;
        if (isRefused)
        {
            if (Refuse(route, new Segment(PacketBuilder.Syn, first - 1), byError: false).Moved is not { } moved)
                return OpenWithCookie(client, first, nodeFirst);
            route = moved;
        }

        _shifts[client] = cookie + 1 - nodeFirst;
        return Send(route, Side.Node, new Segment(PacketBuilder.Syn | PacketBuilder.Ack, nodeFirst - 1, first), nodeFirst) ? route : null;
    }

    /// <summary>From now on, the packets of a client go to the port of DNS.</summary>
    public void UseDns(IPEndPoint client) => _dnsClients.Add(client);

    /// <summary>Returns how a node sees a client's packet; null if it reaches none.</summary>
    public Route? FromClient(IPEndPoint client, byte protocol, Segment segment) =>
        ToNode(client, protocol, segment) is { } left ? new Route(protocol, client, left.Source, left.Destination) : null;

    /// <summary>Returns the frame that a node gets for a client's packet; null if it reaches none.</summary>
    public ParsedFrame? ToNode(IPEndPoint client, byte protocol, Segment segment)
    {
        Segment sent = segment with { Acknowledged = segment.Acknowledged + _shifts.GetValueOrDefault(client) };
        IPEndPoint service = World.Vip(client.AddressFamily == AddressFamily.InterNetwork);
        byte[] frame = Build(client, _dnsClients.Contains(client) ? new(service.Address, Replica.DnsPort) : service, protocol, sent);
        byte[]? after = Run(Holder, GaleObject.XdpPublic, frame);
        ParsedFrame? left = after is null || IsAnswer(frame, after) ? null : ParsedFrame.From(after);
        _ownAnswer = after is not null && left is null && protocol == PacketBuilder.Tcp ? ParsedFrame.From(after) : null;
        bool acknowledges = segment.Has(PacketBuilder.Ack);
        if (left is not null && acknowledges && !IsTranslated(client, left, _ => left.Acknowledged == segment.Acknowledged))
            left = null;
        if (left is { TcpFlags: PacketBuilder.Syn })
            _doubted.Add((Holder, left.Destination));
        string result = left is null ? "refused" : $"from {left.Source} to {left.Destination}";
        Time.Note(client.Address, $"client's {segment} at {Holder.Name}: {result}");
        return left;
    }

    /// <summary>Returns whether a packet reaches the other end by this route.</summary>
    /// <param name="sequence">The number that the client is to get, if it is not that of the node's segment.</param>
    public bool Send(Route route, Side side, Segment segment, uint? sequence = null)
    {
        if (side == Side.Client)
            return FromClient(route.Client, route.Protocol, segment) == route;
        Replica replica = HolderOf(route.Source);
        byte[]? after = Run(replica, GaleObject.TcPrivate, Build(route.Node, route.Source, route.Protocol, segment));
        bool arrives = after is not null && ParsedFrame.From(after) is var left && left.Destination.Equals(route.Client)
            && IsTranslated(route.Client, left, shift => left.Sequence == (sequence ?? segment.Sequence) + shift);
        Time.Note(route.Client.Address, $"node's {segment} to {route.Source} at {replica.Name}: {(arrives ? "returned" : "refused")}");
        return arrives;
    }

    /// <summary>Sends an ICMP error of one side about a packet of the other. Returns whether it is forwarded.</summary>
    /// <param name="isPortUnreachable">Otherwise it has a random type.</param>
    public bool SendError(Route route, Side side, bool isPortUnreachable)
    {
        (Replica replica, string program, IPEndPoint sender, IPEndPoint receiver) = side == Side.Client
            ? (Holder, GaleObject.XdpPublic, route.Client, route.Service)
            : (HolderOf(route.Source), GaleObject.TcPrivate, route.Node, route.Source);
        byte[] about = Build(receiver, sender, route.Protocol, new Segment(PacketBuilder.Ack, Length: 10));
        UInt128 from = FiveTuple.Number(sender.Address);
        bool arrives = Run(replica, program, isPortUnreachable ? _errors.PortUnreachable(about) : _errors.Error(about, from)) is not null;
        Time.Note(route.Client.Address, $"ICMP error of {sender} to {receiver} at {replica.Name}: {(arrives ? "forwarded" : "refused")}");
        return arrives;
    }

    /// <summary>Lets the replicas report their changes, and returns the state of a flow on each.</summary>
    public GaleFlowState[] StatesAfterReports(Route route)
    {
        Time.Pass(500);
        return [.. Replicas.Select(replica => replica.Find(route)?.State ?? GaleFlowState.None)];
    }

    /// <summary>Has a replica send all its flows now, beside its regular passes.</summary>
    public void SendPass(Replica replica) => SendPass(_streams[Array.IndexOf(_replicas, replica)]);

    private static byte[] Build(IPEndPoint source, IPEndPoint destination, byte protocol, Segment segment) => PacketBuilder.Build(
        source, destination, protocol, segment.Flags, new byte[segment.Length], sequence: segment.Sequence,
        acknowledged: segment.Acknowledged);

    /// <summary>Whether a frame goes back to the MAC address of its sender.</summary>
    private static bool IsAnswer(byte[] before, byte[] after) => after.AsSpan(0, 6).SequenceEqual(before.AsSpan(6, 6));

    /// <summary>Whether a segment has left with the right number, if its client has a cookie.</summary>
    private bool IsTranslated(IPEndPoint client, ParsedFrame left, Predicate<uint> fitsShift)
    {
        if (!_shifts.TryGetValue(client, out uint shift))
            return true;
        bool isRight = left.ChecksumsRight && fitsShift(shift);
        if (isRight)
            Translated++;
        else
            Time.Note(client.Address, $"the next segment leaves with a wrong number or checksum: {left.Sequence}, {left.Acknowledged}");
        return isRight;
    }

    private Replica HolderOf(IPEndPoint source) =>
        _replicas.Single(replica => replica.Copier.Sources.Contains(GaleAddress.From(source.Address))).At(Time.NowMs);

    private byte[]? Run(Replica replica, string program, byte[] frame)
    {
        (uint verdict, byte[] after) = replica.Rig.Run(program, frame);
        Packets++;
        WakeStreams();
        return Verdict.Name(program, verdict) == Verdict.Redirect ? after : null;
    }

    private void WakeStreams()
    {
        foreach (CopyStream stream in _streams)
            stream.Wake();
    }

    private void Flush()
    {
        MovedMs = Time.NowMs;
        foreach (CopyStream stream in _streams)
            stream.Flush();
    }

    private void SendPass(CopyStream stream)
    {
        PassedMs = Time.NowMs;
        stream.SendPass(deletes: Time.NowMs - SourcesMovedMs >= ContestedMs);
    }
}
