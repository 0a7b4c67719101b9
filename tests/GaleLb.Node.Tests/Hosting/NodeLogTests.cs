using GaleLb.Node.Heartbeats;
using GaleLb.Node.Hosting;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Tests.Hosting;

public sealed class NodeLogTests
{
    private readonly StringWriter _output = new();

    [Fact]
    public void Write_ToTheJournal_MarksOnlyWarnings()
    {
        using StringWriter output = new();
        NodeLog log = new(output, new ManualTime()) { ToJournal = true };

        log.Write("starting");
        log.Warn("warning: this");
        log.Warn("that");

        output.ToString().Should().Match("20* starting\n<4>20* warning: this\n<4>20* that\n");
    }

    [Fact]
    public void Write_Line_BeginsWithTheTimeInUtc()
    {
        Log.Write("words");

        _output.ToString().Should().Be("2026-01-01T00:00:00.000Z words\n");
    }

    [Theory]
    [InlineData(NodeState.Unspecified, NodeState.Probing, 0ul, "", "state probing")]
    [InlineData(NodeState.Probing, NodeState.Routable, 0ul, "", "state probing → routable")]
    [InlineData(NodeState.Down, NodeState.Blacklisted, 249_001ul, "5 fails", "state down → blacklisted for 4m10s because 5 fails")]
    [InlineData(NodeState.Blacklisted, NodeState.Probing, 0ul, "", "state blacklisted → probing")]
    [InlineData(
        NodeState.Unspecified, NodeState.Refused, 0ul, "its address is a replica's", "state refused because its address is a replica's")]
    [InlineData(
        NodeState.Routable, NodeState.Routable, 0ul, "another process uses this name", "state routable: another process uses this name")]
    [InlineData(NodeState.Routable, NodeState.Routable, 0ul, "", "state routable")]
    [InlineData(
        NodeState.Probing, NodeState.Routable, 0ul, "another process uses this name",
        "state probing → routable: another process uses this name")]
    [InlineData(NodeState.Routable, (NodeState)99, 0ul, "", "state routable → unknown (99)")]
    [InlineData(NodeState.Routable, NodeState.Unspecified, 0ul, "", "state routable → unknown (0)")]
    [InlineData(NodeState.Routable, NodeState.Refused, 0ul, "", "state routable → refused")]
    public void StateChanged_FromTo_SaysBoth(NodeState before, NodeState now, ulong left, string reason, string words)
    {
        Log.StateChanged(before, new HeartbeatResponse { State = now, BlacklistedMsLeft = left, Reason = reason });

        _output.ToString().Should().EndWith($"Z {words}\n");
    }

    [Fact]
    public void Checked_Change_SaysWhichServicesFail()
    {
        Log.Checked(ServiceReport.Serving, new ServiceReport(ServingStatus.Serving, ["mail", "web"], "ports closed"));

        _output.ToString().Should().EndWith("service check changed: serving but for mail, web: ports closed\n");
    }

    [Fact]
    public void StateChanged_WithAReasonOfSeveralLines_StaysOnOne()
    {
        Log.StateChanged(
            NodeState.Routable,
            new HeartbeatResponse { State = NodeState.Refused, Reason = "x\n2026-01-01T00:00:00.000Z state routable\e[2J" });

        _output.ToString().Should().EndWith("because x\\n2026-01-01T00:00:00.000Z state routable\\x1b[2J\n");
    }

    [Fact]
    public void Write_ToAFullDisk_CostsTheLineAlone()
    {
        using StreamWriter full = new(new FileStream("/dev/full", FileMode.Open, FileAccess.Write, FileShare.ReadWrite, bufferSize: 0));

        new NodeLog(full, new ManualTime()).Invoking(log => log.Write("words")).Should().NotThrow();
    }

    [Fact]
    public void Checked_WarningAndFailure_SaysBoth()
    {
        Log.Checked(null, new ServiceReport(ServingStatus.NotServing, [], "port closed") { Warning = "only loopback" });

        _output.ToString().Should().EndWith("service check: not serving: warning: only loopback; port closed\n");
    }

    private NodeLog Log => new(_output, new ManualTime());
}
