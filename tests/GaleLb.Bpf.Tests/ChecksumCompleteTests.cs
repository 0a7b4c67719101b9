using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests;

/// <summary>
/// The checksum that a NIC calculates over a whole packet (CHECKSUM_COMPLETE) must match the packet after the TC program has changed it.
/// Otherwise, the kernel reports a hardware checksum failure for packets that are forwarded to a local veth. BPF_PROG_TEST_RUN compares the
/// checksum if flag 1 &lt;&lt; 2 is set.
/// </summary>
public abstract class ChecksumCompleteTests(PacketRig rig)
{
    /// <summary>The cases with a step that can be compared, if these programs are in TC.</summary>
    protected static TheoryData<string> NamesWith(Func<string, bool> isInTc) =>
        [.. PacketCase.All.Where(c => c.Steps.Any(step => isInTc(step.Program) && CanCompare(step))).Select(c => c.Name)];

    protected void Compare(string name)
    {
        PacketCase packetCase = PacketCase.Find(name);
        rig.Reset();
        rig.Put(packetCase.Given);
        foreach (PacketStep step in packetCase.Steps)
        {
            rig.Prepare(step);
            uint flags = rig.IsInTc(step.Program) && CanCompare(step) ? ChecksumCompleteTheoryAttribute.Flag : 0;
            (uint verdict, _) = rig.Run(step.Program, step.PacketBytes, flags);
            Verdict.Name(step.Program, verdict).Should().Be(step.Verdict);
        }
    }

    private static bool CanCompare(PacketStep step) => !IsCut(step) && !HasOtherPayload(step) && !IsTagged(step);

    /// <summary>
    /// A reset or ICMP error that replaces the packet shortens it. The kernel then discards the checksum, but BPF_PROG_TEST_RUN still
    /// compares it.
    /// </summary>
    private static bool IsCut(PacketStep step) =>
        step.Verdict == Verdict.Redirect && step.Out[..12] == step.Packet[12..24] && !step.Counts.ContainsKey("ANSWERED_ECHO");

    /// <summary>
    /// The same applies to a segment that gets a PROXY protocol header instead of its payload, and to a SYN that loses its data.
    /// </summary>
    private static bool HasOtherPayload(PacketStep step) =>
        step.Verdict == Verdict.Redirect
        && (step.Out.Length < step.Packet.Length || step.Out.Contains("0d0a0d0a000d0a515549540a", StringComparison.Ordinal));

    /// <summary>
    /// For packets at ingress, the kernel's VLAN helpers update the checksum. A packet of BPF_PROG_TEST_RUN is not at ingress, so the
    /// comparison fails.
    /// </summary>
    private static bool IsTagged(PacketStep step) => IsTag(step.Packet) || IsTag(step.Out);

    private static bool IsTag(string frame) => frame.AsSpan(24, 4) is "8100" or "88a8";
}

public sealed class ChecksumCompleteTestsInXdp(PacketRig rig) : ChecksumCompleteTests(rig), IClassFixture<PacketRig>
{
    public static TheoryData<string> Names() => NamesWith(program => program == GaleObject.TcPrivate);

    [ChecksumCompleteTheory]
    [MemberData(nameof(Names))]
    public void Case_PacketSummedByTheCard_KeepsThatSumRight(string name) => Compare(name);
}

public sealed class ChecksumCompleteTestsInTc(TcPacketRig rig) : ChecksumCompleteTests(rig), IClassFixture<TcPacketRig>
{
    public static TheoryData<string> Names() => NamesWith(_ => true);

    [ChecksumCompleteTheory]
    [MemberData(nameof(Names))]
    public void Case_PacketSummedByTheCard_KeepsThatSumRight(string name) => Compare(name);
}
