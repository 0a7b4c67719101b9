using System.Buffers.Binary;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using static GaleLb.Bpf.Tests.Fuzz.InvariantException;

namespace GaleLb.Bpf.Tests.Fuzz;

/// <summary>Runs packets through the programs, with newly filled maps, and has each result checked.</summary>
internal sealed class FuzzRun
{
    private readonly PacketRig _rig;
    private readonly Dictionary<GaleReason, GaleCounter> _before;

    public FuzzRun(PacketRig rig, int seed)
    {
        _rig = rig;
        World = new FuzzWorld(rig, seed);
        Checker = new PacketChecker(World);
        _before = rig.Counters();
    }

    public FuzzWorld World { get; }

    public PacketChecker Checker { get; }

    /// <summary>The number of packets by outcome.</summary>
    public long[] Outcomes { get; } = new long[Enum.GetValues<FuzzOutcome>().Length];

    /// <summary>The last frame that a program returned. It is used in messages and for packets that refer to it.</summary>
    public byte[] After { get; private set; } = [];

    /// <summary>Runs one packet. <see cref="After"/> then contains the resulting frame, also if a rule is violated.</summary>
    /// <exception cref="InvariantException">A rule is violated.</exception>
    public FuzzOutcome Feed(FuzzInput input)
    {
        if (input.GivesUp is { } node)
        {
            World.GiveUp(_rig, node);
            return FuzzOutcome.Passed;
        }

        if (input.LaterMs > 0)
        {
            _rig.Age(input.LaterMs);
            Checker.Pass(input.LaterMs);
            return FuzzOutcome.Passed;
        }

        long sentMs = Checker.NowMs;
        (uint verdict, After) = input.Takes is { } former ? RunAt(former, input) : Run(input);
        FuzzOutcome outcome = Checker.CheckFrame(input.Program, verdict, input.Frame, After, input.Must, input.SegmentSize, sentMs);
        Outcomes[(int)outcome]++;
        return outcome;
    }

    private (uint Verdict, byte[] Frame) Run(FuzzInput input) =>
        _rig.Run(input.Program, input.Frame, context: input.SegmentSize == 0 ? default : Merged(input));

    /// <summary>A session uses few of the ports. So the cursor of a node goes back for one packet.</summary>
    private (uint Verdict, byte[] Frame) RunAt(Translation former, FuzzInput input)
    {
        uint node = (uint)World.NodeOf(former.Node);
        BpfMap cursors = _rig.Map("source_cursors"), ports = _rig.Map("node_ports");
        cursors.TryLookUp(node, out uint cursor);
        ports.TryLookUp(node, out GaleNodePorts known);
        cursors.Update(node, World.CursorBefore(former.SourcePort));
        ports.Update(node, known with { IsScarce = 1 });
        (uint Verdict, byte[] Frame) result = Run(input);
        cursors.TryLookUp(node, out uint moved);
        cursors.Update(node, Math.Max(cursor, moved));
        ports.Update(node, known);
        return result;
    }

    /// <summary>Returns a <c>struct __sk_buff</c> (linux/bpf.h) that contains the number and size of the merged segments.</summary>
    private static byte[] Merged(FuzzInput input)
    {
        const int Length = 192, Segments = 164, Size = 176;
        byte[] context = new byte[Length];
        BinaryPrimitives.WriteInt32LittleEndian(context.AsSpan(Segments), (input.Frame.Length / input.SegmentSize) + 1);
        BinaryPrimitives.WriteInt32LittleEndian(context.AsSpan(Size), input.SegmentSize);
        return context;
    }

    /// <summary>Checks that each packet was counted with one reason, and that these reasons match the outcomes.</summary>
    public void CheckCounters()
    {
        Dictionary<GaleReason, GaleCounter> after = _rig.Counters();
        long Counted(Func<GaleReason, bool> which) =>
            after.Where(c => which(c.Key)).Sum(c => (long)(c.Value.Packets - _before[c.Key].Packets));
        Check(
            Counted(r => !r.IsAdditional()) == Outcomes.Sum() - Outcomes[(int)FuzzOutcome.LeftToTc], "counters",
            $"{Counted(r => !r.IsAdditional())} reasons for {Outcomes.Sum()} packets");
        Same(FuzzOutcome.Passed, r => r <= GaleReason.PassFragment);
        Same(FuzzOutcome.ForwardedL4, r => r == GaleReason.ForwardedL4);
        Same(FuzzOutcome.ForwardedL3, r => r == GaleReason.ForwardedL3);
        Same(FuzzOutcome.ForwardedL2, r => r == GaleReason.ForwardedL2);
        Same(FuzzOutcome.ReturnedL4, r => r == GaleReason.ReturnedL4);
        Same(FuzzOutcome.ForwardedIcmp, r => r == GaleReason.ForwardedIcmp);
        Same(FuzzOutcome.ReturnedIcmp, r => r == GaleReason.ReturnedIcmp);
        Same(FuzzOutcome.AnsweredEcho, r => r == GaleReason.AnsweredEcho);
        Same(FuzzOutcome.AnsweredTooBig, r => r == GaleReason.AnsweredTooBig);
        Same(FuzzOutcome.AnsweredTimeWait, r => r == GaleReason.AnsweredTimeWait);
        Same(FuzzOutcome.AnsweredRefusal, r => r == GaleReason.AnsweredRefusal);
        Same(FuzzOutcome.ResetSent, r => r == GaleReason.ResetSent);
        Same(FuzzOutcome.UnreachableSent, r => r == GaleReason.UnreachableSent);

        void Same(FuzzOutcome outcome, Func<GaleReason, bool> which) =>
            Check(
                Counted(which) == Outcomes[(int)outcome], "counters",
                $"{outcome}: {Counted(which)} counted, {Outcomes[(int)outcome]} seen");
    }
}
