using GaleLb.Bpf.Tests.Fuzz;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using static GaleLb.Bpf.Tests.Support.PacketBuilder;

namespace GaleLb.Bpf.Tests;

/// <summary>A switch sends a node's frames to all replicas while it does not know the port of their MAC address.</summary>
public sealed class FloodedFrameTests(PacketRig rig) : IClassFixture<PacketRig>
{
    [RootTheory]
    [InlineData("0200000000f2", true)]
    [InlineData("00005e000107", true)]
    [InlineData("0200000000f3", false)]
    public void FrameOfANode_ForAMacAddress_IsReturnedOnlyIfThatIsOursOrOfVrrp(string mac, bool isReturned)
    {
        foreach (bool ipv4 in (bool[])[true, false])
        {
            World.SetUp(rig, 1, _ => 0);
            rig.Map("machine").Update(0u, new GaleMachine { PrivateMac = new MacAddress(2, 0, 0, 0, 0, 0xf2) });
            byte[] question = rig.Run(GaleObject.XdpPublic, Build(World.Client(ipv4, 1), World.Vip(ipv4), Udp)).Frame;
            ParsedFrame atNode = ParsedFrame.From(question);
            byte[][] answers = [Build(atNode.Destination, atNode.Source, Udp), new FrameFactory(new Random(1)).PortUnreachable(question)];

            foreach (byte[] answer in answers)
            {
                Convert.FromHexString(mac).CopyTo(answer, 0);
                Verdict.Name(GaleObject.TcPrivate, rig.Run(GaleObject.TcPrivate, answer).Verdict)
                    .Should().Be(isReturned ? Verdict.Redirect : "ok");
            }
        }
    }
}
