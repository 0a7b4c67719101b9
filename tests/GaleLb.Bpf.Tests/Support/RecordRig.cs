using System.Net;
using GaleLb.DataPlane.Connections;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Planning;
using GaleLb.State.Forwarding;

namespace GaleLb.Bpf.Tests.Support;

/// <summary>Makes the services of <see cref="World"/> log their connections, which go to the first of two nodes.</summary>
internal sealed class RecordRig : IDisposable
{
    private readonly PacketRig _rig;
    private readonly ShiftedTime _time = new();
    private readonly Dictionary<IPEndPoint, ParsedFrame> _atNode = [];

    public RecordRig(PacketRig rig, ForwardingMode forwarding = ForwardingMode.L4)
    {
        _rig = rig;
        World.SetUp(rig, 2, _ => 0, forwarding: forwarding);
        ChangeServices(service => service with { Extras = GaleServiceExtra.Logs });
        using (BpfMappedArray state = rig.Map("log_state").MapMemory())
            state.Bytes.Clear();
        IEnumerable<ServiceRow> services =
            from address in (IPAddress[])[World.VipFour.Address, World.VipSix.Address]
            from protocol in Enum.GetValues<Protocol>()
            select ServiceRows.Tcp(1, "web", address, 80, 8080, ring: null)
                .With(d => d with { Protocol = protocol, Forwarding = forwarding, LogConnections = true });
        Table = new ForwardingTable(
            default, [.. services], [],
            [Node(0, World.NodeFour(0)), Node(1, World.NodeFour(1)), Node(World.FirstSix, World.NodeSix(0))])
        { Digest = "" };
        Records = new KernelRecords(name => BpfMap.OpenById(rig.Map(name).Info.Id), pins: null, (_, _) => IsElsewhere, new(), _time);
        SetTable(Table);
    }

    public ForwardingTable Table { get; }

    public KernelRecords Records { get; }

    public bool IsElsewhere { get; set; }

    public void SetTable(ForwardingTable table)
    {
        Records.SetTable(table, new LocalBinding([]));
        Records.Failure.Should().BeNull();
    }

    /// <summary>Advances the clock of user space.</summary>
    public void Advance(TimeSpan by) => _time.Shift += by;

    public void ChangeServices(Func<GaleService, GaleService> change)
    {
        BpfMap services = _rig.Map("services");
        foreach (GaleServiceKey key in services.Keys<GaleServiceKey>())
        {
            services.TryLookUp(key, out GaleService service);
            services.Update(key, change(service));
        }
    }

    /// <summary>Sends a packet for each letter: Syn, Ack, Fin, Reset or Datagram. Those of the client are capitals.</summary>
    /// <returns>With L4, the client's last packet that has reached a node.</returns>
    public ParsedFrame? Play(string packets, int number = 1, bool ipv4 = true, uint sequence = 1)
    {
        IPEndPoint client = World.Client(ipv4, number);
        foreach (char letter in packets)
        {
            byte protocol = letter is 'D' or 'd' ? PacketBuilder.Udp : PacketBuilder.Tcp;
            byte flags = letter switch
            {
                'S' => PacketBuilder.Syn,
                's' => PacketBuilder.Syn | PacketBuilder.Ack,
                'F' or 'f' => PacketBuilder.Fin | PacketBuilder.Ack,
                'R' or 'r' => PacketBuilder.Rst | PacketBuilder.Ack,
                _ => PacketBuilder.Ack,
            };
            if (char.IsLower(letter))
            {
                _rig.Run(GaleObject.TcPrivate, PacketBuilder.Build(_atNode[client].Destination, _atNode[client].Source, protocol, flags));
                continue;
            }

            (uint verdict, byte[] frame) = _rig.Run(
                GaleObject.XdpPublic, PacketBuilder.Build(client, World.Vip(ipv4), protocol, flags, sequence: sequence));
            if (Table.Services[0].Forwarding != ForwardingMode.L4)
                continue;
            if (Verdict.Name(GaleObject.XdpPublic, verdict) == Verdict.Redirect && !ParsedFrame.From(frame).Destination.Equals(client))
                _atNode[client] = ParsedFrame.From(frame);
        }

        return _atNode.GetValueOrDefault(client);
    }

    /// <summary>Lets all L4 flows expire.</summary>
    public void Expire()
    {
        _rig.Age(7_200_000);
        new PolicyRig(_rig).Sweep();
    }

    public List<ConnectionRecord> Take()
    {
        List<ConnectionRecord> all = [];
        ConnectionRecord[] batch = new ConnectionRecord[100];
        while (Records.Read(batch) is > 0 and int count)
            all.AddRange(batch.AsSpan(0, count));
        Records.Failure.Should().BeNull();
        return all;
    }

    public void Dispose() => Records.Dispose();

    private static NodeRow Node(ushort index, IPAddress address) =>
        new(new NodeIndex(index), new Generation(1), $"node-{index}", address, 0, NodeFlows.Keep);

    private sealed class ShiftedTime : TimeProvider
    {
        public TimeSpan Shift { get; set; }

        public override long GetTimestamp() => base.GetTimestamp() + (long)(Shift.TotalSeconds * TimestampFrequency);
    }
}
