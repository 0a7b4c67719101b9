using GaleLb.Bpf.Tests.Fuzz;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;
using static System.Buffers.Binary.BinaryPrimitives;

namespace GaleLb.Bpf.Tests;

/// <summary>L3 packets without DF that do not fit after encapsulation. A test run returns the last fragment.</summary>
public sealed class TunnelFragmentTests : IClassFixture<PacketRig>, IClassFixture<BehindXdpRig>
{
    private const int Ip = 14, Inner = Ip + 20, FirstPiece = 1024, MoreFragments = 0x2000;
    private readonly PacketRig _xdp, _tc;

    public TunnelFragmentTests(PacketRig xdp, BehindXdpRig tc)
    {
        (_xdp, _tc) = (xdp, tc);
        foreach (PacketRig rig in (PacketRig[])[xdp, tc])
            World.SetUp(rig, nodes: 1, _ => 0, flags: GaleConfigFlag.XdpAttached, forwarding: ForwardingMode.L3);
    }

    [RootTheory]
    [InlineData(0)]
    [InlineData(MoreFragments)]
    public void Packet_TooBigInXdp_IsFragmentedAndCountedByTc(int field)
    {
        byte[] frame = Datagram(field);
        (ulong inXdp, ulong inTc) = (Count(_xdp, GaleReason.ForwardedL3), Count(_tc, GaleReason.ForwardedL3));

        byte[] last = Forward(frame);

        last[(Inner + 20)..].Should().Equal(frame[(Ip + 20 + FirstPiece)..]);
        ReadUInt16BigEndian(last.AsSpan(Inner + 6)).Should().Be((ushort)(field + (FirstPiece / 8)));
        (Count(_xdp, GaleReason.ForwardedL3), Count(_tc, GaleReason.ForwardedL3)).Should().Be((inXdp, inTc + 1));
    }

    [RootFact]
    public void Packet_WithOptions_HasOnlyTheCopiedOnesInLaterFragments()
    {
        byte[] last = Forward(Datagram(0, 7, 7, 4, 0x94, 0, 0, 0, 0x94, 4, 0, 9, 0));

        last[(Inner + 20)..(Inner + 32)].Should().Equal(1, 1, 1, 1, 1, 1, 1, 0x94, 4, 0, 9, 0);
        Checksum.Of(last.AsSpan(Inner, 32)).Should().Be(0);
    }

    [RootFact]
    public void Fragment_EndsBehindTheLargestDatagram_IsDropped()
    {
        Forward(Datagram(MoreFragments));
        ulong before = Count(_xdp, GaleReason.DropTooBig);

        Run(_xdp, Datagram(0x1ff0), "drop");

        Count(_xdp, GaleReason.DropTooBig).Should().Be(before + 1);
    }

    private byte[] Forward(byte[] frame) => Run(_tc, Run(_xdp, frame, Verdict.Pass), Verdict.Redirect);

    private static ulong Count(PacketRig rig, GaleReason reason) => rig.Counters()[reason].Packets;

    private static byte[] Run(PacketRig rig, byte[] frame, string expected)
    {
        (uint verdict, byte[] after) = rig.Run(GaleObject.XdpPublic, frame);
        Verdict.Name(GaleObject.XdpPublic, verdict).Should().Be(expected);
        return after;
    }

    private static byte[] Datagram(int field, params byte[] options)
    {
        byte[] payload = [.. Enumerable.Range(0, 1460).Select(n => (byte)(n % 251))];
        byte[] plain = PacketBuilder.Build(World.Client(ipv4: true, 1), World.VipFour, PacketBuilder.Udp, payload: payload);
        byte[] frame = [.. plain[..(Ip + 20)], .. options, .. plain[(Ip + 20)..]];
        frame[Ip] += (byte)(options.Length / 4);
        WriteUInt16BigEndian(frame.AsSpan(Ip + 2), (ushort)(frame.Length - Ip));
        WriteUInt16BigEndian(frame.AsSpan(Ip + 6), (ushort)field);
        FrameSums.MakeRight(frame);
        return frame;
    }
}
