using GaleLb.Api;
using GaleLb.LoadBalancer.Rest.Watching;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Rest.Watching;

public sealed class StatusFeedTests
{
    [Fact]
    public void Next_WhenOnlyTimeHasPassed_IsNothing()
    {
        StatusDocument status = Of(uptimeMs: 1, role: "leader");
        StatusFeed feed = new(() => status);

        WatchMessage first = feed.Next().Should().ContainSingle().Subject;
        status = Of(uptimeMs: 2, role: "leader");
        feed.Next().Should().BeEmpty();
        status = Of(uptimeMs: 3, role: "follower");
        WatchMessage second = feed.Next().Should().ContainSingle().Subject;

        (first.Name, first.Id).Should().Be(("status", new LogIndex(7)));
        first.Json.Should().Contain("\"uptime_ms\":1");
        second.Json.Should().Contain("\"uptime_ms\":3").And.Contain("follower");
    }

    private static StatusDocument Of(long uptimeMs, string role) => new()
    {
        Replica = new ReplicaDocument { Id = "11", Address = "10.98.2.1:9090", ClusterId = "c1", Version = "1.0", UptimeMs = uptimeMs },
        Raft = new RaftDocument { Role = role, Term = 1, CommitIndex = 7, AppliedIndex = 7, LastIndex = 7, Log = "complete" },
        DataPlane = new DataPlaneDocument { Attached = true, Mode = "native", AppliedIndex = 7 },
    };
}
