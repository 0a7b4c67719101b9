using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests;

/// <summary>Runs every case of bpf/cases with BPF_PROG_TEST_RUN.</summary>
public abstract class PacketCaseTests(PacketRig rig)
{
    public static TheoryData<string> Names() => PacketCase.Names();

    [RootTheory]
    [MemberData(nameof(Names))]
    public void Case_GivenMapsAndPackets_GivesVerdictFrameAndCounts(string name) => CaseRun.Run(rig, name);
}

[Trait("Category", "Short")]
public sealed class PacketCaseTestsInXdp(PacketRig rig) : PacketCaseTests(rig), IClassFixture<PacketRig>;

/// <summary>Runs the cases with packets from nodes over an interface without Ethernet headers.</summary>
public sealed class PacketCaseTestsHeaderless(HeaderlessPacketRig rig) : IClassFixture<HeaderlessPacketRig>
{
    public static TheoryData<string> Names()
    {
        TheoryData<string> names = [];
        foreach (PacketCase one in PacketCase.All)
        {
            PacketStep[] ofNodes = [.. one.Steps.Where(s => s.Program == GaleObject.TcPrivate)];
            if (ofNodes.Length > 0 && ofNodes.All(s => HeaderlessPacketRig.CanDeliver(s.PacketBytes)))
                names.Add(one.Name);
        }

        return names;
    }

    [RootTheory]
    [MemberData(nameof(Names))]
    public void Case_GivenMapsAndPackets_GivesVerdictFrameAndCounts(string name) => CaseRun.Run(rig, name);
}

[Trait("Category", "Short")]
public sealed class PacketCaseTestsInTc(TcPacketRig rig) : PacketCaseTests(rig), IClassFixture<TcPacketRig>;
