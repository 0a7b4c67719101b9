using System.Net;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.State.Forwarding;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;

namespace GaleLb.Bpf.Tests.Support;

/// <summary>Sends packets to services with three nodes and <see cref="GaleServiceExtra"/>, in any forwarding.</summary>
internal sealed class ChoiceRig(PacketRig rig)
{
    public const uint Ticks = 600;

    private ForwardingMode _forwarding;
    private int _port = 2000;

    /// <summary>The last frame that a client's packet has become.</summary>
    public byte[] Sent { get; private set; } = [];

    /// <param name="hostBits">The bits of an address that do not identify a client.</param>
    public void Begin(ForwardingMode forwarding, GaleServiceExtra extras, int hostBits = 0, GaleConfigFlag flags = default)
    {
        World.SetUp(rig, 3, slot => (ushort)(slot % 3), flags: flags | GaleConfigFlag.Persistence, forwarding: _forwarding = forwarding);
        rig.IgnoreWaits();
        rig.Map("service_turns").Update(1u, 0u);
        SetRing(0, 1, 2);
        using (BpfMappedArray clients = rig.Map("client_nodes").MapMemory())
            clients.Bytes.Clear();
        Change(service => service with { Extras = extras, FirstId = 1, Persistence = Ticks, ClientBits = (ushort)(128 - hostBits) });
    }

    public void Change(Func<GaleService, GaleService> change)
    {
        BpfMap services = rig.Map("services");
        foreach (GaleServiceKey key in services.Keys<GaleServiceKey>())
        {
            services.TryLookUp(key, out GaleService service);
            services.Update(key, change(service));
        }
    }

    /// <summary>Sets the ring of IPv4.</summary>
    public void SetRing(params ushort[] nodes)
    {
        rig.PutRing(0, slot => nodes[slot % nodes.Length]);
        rig.Map("ring_absent").Update(0u, GaleRingAbsent.Of(Array.ConvertAll(nodes, node => new NodeIndex(node))));
    }

    /// <summary>Returns a new port at the address of a client.</summary>
    public IPEndPoint From(int client, bool ipv4 = true) => new(World.Client(ipv4, client).Address, _port++);

    /// <summary>Completes a handshake, and returns its node.</summary>
    public int Connect(IPEndPoint client)
    {
        int node = Send(client, Syn);
        if (_forwarding == ForwardingMode.L4)
            Answer(Sent, Tcp);
        Send(client, Ack).Should().Be(node, "the acknowledgement follows its SYN");
        return node;
    }

    /// <summary>Returns the node that gets a packet, or -1. Without flags, it is a datagram.</summary>
    public int Send(IPEndPoint client, byte flags = 0) =>
        Send(Build(client, World.Vip(client.AddressFamily == World.VipFour.AddressFamily), flags == 0 ? Udp : Tcp, flags));

    public int Send(byte[] frame)
    {
        (uint verdict, Sent) = rig.Run(GaleObject.XdpPublic, frame);
        return Verdict.Name(GaleObject.XdpPublic, verdict) == Verdict.Redirect ? Sent[5] : -1;
    }

    /// <summary>Answers a translated frame, and returns what the client gets.</summary>
    public ParsedFrame Answer(byte[] atNode, byte protocol)
    {
        ParsedFrame asked = ParsedFrame.From(atNode);
        return ParsedFrame.From(rig.Run(GaleObject.TcPrivate, Build(asked.Destination, asked.Source, protocol, Syn | Ack)).Frame);
    }

    /// <summary>Brings the ends of all clients closer.</summary>
    public void Age(uint ticks)
    {
        const ulong end = ((1UL << 22) - 1) << 15;
        using BpfMappedArray clients = rig.Map("client_nodes").MapMemory();
        foreach (ref ulong word in MemoryMarshal.Cast<byte, ulong>(clients.Bytes)[..(8 << 16)])
            word = word == 0 ? 0 : (word & ~end) | (unchecked(word - ((ulong)ticks << 15)) & end);
    }
}
