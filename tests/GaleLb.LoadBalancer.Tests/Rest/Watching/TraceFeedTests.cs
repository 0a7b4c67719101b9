using System.Net;
using GaleLb.DataPlane.Tracing;
using GaleLb.LoadBalancer.Rest.Watching;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Rest.Watching;

public sealed class TraceFeedTests
{
    [Fact]
    public void Next_PacketsStillArriveWhenTheTimeIsOver_SendsThemAndEnds()
    {
        ManualTime time = new();
        PacketEnds ends = new(IPEndPoint.Parse("198.51.100.7:40000"), IPEndPoint.Parse("203.0.113.10:80"));
        TracedPacket packet = new(TimeSpan.Zero, "public", 6, ends, null, 60, 2, new("drop", "drop_blocked", null, null, null));
        using ScriptedDataPlane.ScriptedTrace trace = new(new([[packet], [packet, packet]]));
        ForwardingTable table = new(LogIndex.Zero, [], [], []) { Digest = "" };
        using TraceFeed feed = new(trace, Given.Table(() => table), service: null, limit: 1000, TimeSpan.FromSeconds(10), time);
        feed.Next().Select(message => message.EndsStream).Should().Equal(false);

        time.Advance(TimeSpan.FromSeconds(10));

        feed.Next().Select(message => message.EndsStream).Should().Equal(false, false, true);
        trace.Ended.Should().BeTrue();
    }
}
