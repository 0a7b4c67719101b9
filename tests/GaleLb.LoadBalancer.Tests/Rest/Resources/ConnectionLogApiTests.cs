using GaleLb.Api;
using GaleLb.DataPlane.Connections;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Records;
using GaleLb.LoadBalancer.Rest.Resources;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using static GaleLb.LoadBalancer.Tests.Support.SampleRecords;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

public sealed class ConnectionLogApiTests
{
    [Fact]
    public async Task Find_Filters_SelectTheNewestThatMatchAll()
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        ConnectionRecord[] records = Numbered(0, 4);
        api.Records.Recent.Add(
        [
            records[0], records[1] with { ClientAddress = Address("203.0.113.200"), SourcePort = 7 },
            records[2] with { ClientAddress = Address("2001:db8::1"), Service = "db" }, records[3] with { Node = null, Service = null },
        ]);
        (string Query, string Numbers)[] cases =
        [
            ("", "0123"), ("client=203.0.113.9", "03"), ("client=203.0.113.128/25", "1"), ("client=0.0.0.0/0", "013"),
            ("client=2001:db8::/32", "2"), ("service=web", "01"), ("node=web-1", "012"), ("source_port=7", "1"),
            ("source_port=7&service=db", ""), ("node=web-1&limit=2", "12"), ("limit=0", ""),
        ];

        foreach ((string query, string numbers) in cases)
            NumbersOf(await api.GetAsync($"connections/log?{query}")).Should().Be(numbers, query);
        foreach (string query in new[] { "client=x", "source_port=0", "limit=5001", "after=7", $"after={SoleReplica.Id}-1-x" })
            (await api.GetAsync($"connections/log?{query}")).Being(422);
    }

    [Theory]
    [InlineData("web", "1")]
    [InlineData("web-*", "01")]
    public async Task Find_NameOfASourceOrPattern_SelectsItsNodes(string name, string numbers)
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        ConnectionRecord[] records = Numbered(0, 3);
        api.Records.Recent.Add([records[0], records[1] with { Node = "web-10.0.0.11" }, records[2] with { Node = "web2-10.0.0.11" }]);

        NumbersOf(await api.GetAsync($"connections/log?node={name}")).Should().Be(numbers);
    }

    [Fact]
    public async Task Find_AfterACursor_HasOnlyNewRecordsUnlessTheReplicaHasRestarted()
    {
        await using ApiHarness api = await ApiHarness.StartAsync(), restarted = await ApiHarness.StartAsync();
        api.Records.Recent.Add(Numbered(0, 2));
        string next = $"connections/log?after={(await api.GetAsync("connections/log?limit=1"))["cursor"]}";

        api.Records.Recent.Add(Numbered(2, 2));
        restarted.Records.Recent.Add(Numbered(4, 3));

        NumbersOf(await api.GetAsync(next)).Should().Be("23");
        NumbersOf(await restarted.GetAsync(next)).Should().Be("456");
    }

    [Fact]
    public async Task Merge_SeveralReplicas_OrdersByEndAndSaysWhatIsMissing()
    {
        ManualTime time = new();
        ConnectionLogApi.CursorPart silent = new(new MemberId(3), Run: 5, Position: 6);
        ReplicaAnswer<RecordList>[] answers = [await AnswerAsync(1, 0, 2, 4), await AnswerAsync(2, 1, 3), new(MemberOf(3), null, "sleeps")];

        ConnectionLogDocument log = ConnectionLogApi.Merge(answers, limit: 3, [silent]);

        log.Records.Select(record => (record.DurationMs, record.Replica)).Should().Equal((2, "lb-1"), (3, "lb-2"), (4, "lb-1"));
        log.Omitted.Should().Be(1);
        log.Replicas.Select(one => (one.Expired, one.Lost, one.Missing)).Should().Equal((1, 3, null), (0, 3, null), (0, 0, "sleeps"));
        log.Replicas.Select(one => one.Since).Should().Equal(time.GetUtcNow().AddHours(-1), time.GetUtcNow().AddHours(-1), null);
        log.Cursor.Should().EndWith($".{silent}");

        static Member MemberOf(ulong id) => new(new MemberId(id), $"lb-{id}", MemberRole.Voter);

        async Task<ReplicaAnswer<RecordList>> AnswerAsync(ulong id, params int[] numbers)
        {
            RecentRecords recent = new(capacity: 2, time);
            RecordSearch search = new(recent, () => new LostRecords(1, 2));
            RecordQuery query = new() { Limit = 3 };
            query.After[(await search.FindAsync(query, CancellationToken.None)).Run] = 0;
            time.Advance(TimeSpan.FromHours(1));
            recent.Add([.. numbers.SelectMany(number => Numbered(number, 1))]);
            return new(MemberOf(id), await search.FindAsync(query, CancellationToken.None), null);
        }
    }

    [Fact]
    public async Task Find_TokenOfAGroup_SeesOnlyItsServices()
    {
        await using TenantCluster cluster = await TenantCluster.StartAsync();
        (await cluster.PutAsync("plain", TenantCluster.Service("cart", 81, "log_connections = true"))).Should().BeEmpty();
        ConnectionRecord[] records = Numbered(0, 3);
        cluster.Api.Tables.Reconcile();
        ConnectionRecord own =
            records[1] with { Service = "cart", Group = cluster.Api.Tables.View.Table.Services.Single(row => row.Name == "cart").LogGroup };
        ConnectionRecord ofFormerOwner = records[0] with { Service = "cart" };
        cluster.Api.Records.Recent.Add([ofFormerOwner, own, records[2] with { Service = null }]);

        NumbersOf(await cluster.SendAsync("operator", "GET", "connections/log")).Should().Be("012");
        NumbersOf(await cluster.SendAsync("plain", "GET", "connections/log")).Should().Be("1");
        NumbersOf(await cluster.SendAsync("plain", "GET", "connections/log?service=cart")).Should().Be("1");
        NumbersOf(await cluster.SendAsync("blog", "GET", "connections/log")).Should().BeEmpty();
        (await cluster.SendAsync("blog", "GET", "connections/log?service=cart")).Being(403);
        (await cluster.SendAsync("unknown", "GET", "connections/log")).Being(401);
    }

    [Fact]
    public async Task LogConnections_OfAService_ReachesTheTable()
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        const string service = """{"name":"default","port":8080,"log_connections":true}""";
        (await api.GetAsync("connections/log"))["note"].Should().Be("no service has log_connections");
        api.Open();
        string digest = api.Tables.View.Table.Digest;

        (await api.SendAsync("PUT", "services/default", service)).Being(200);

        api.Tables.Reconcile();
        api.Tables.View.Table.Services.Single().Definition.LogConnections.Should().BeTrue();
        api.Tables.View.Table.Digest.Should().NotBe(digest);
        (await api.GetAsync("connections/log"))["note"].Should().Be("null");
    }

    [Fact]
    public async Task LostRecords_OfTheKernel_AreInStatusAndMetrics()
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        SampleRecords kernel = new();
        api.DataPlane.ConnectionRecords = kernel;
        await api.Records.RunOnceAsync(CancellationToken.None);

        kernel.Lost = new LostRecords(BufferFull: 4, Flood: 5);
        await api.Records.RunOnceAsync(CancellationToken.None);

        (await api.GetAsync("status"))["warnings"].Should().Contain("has lost records; in all, 4 ");
        (await api.GetMetricsAsync()).Should().ContainAll("lost_total{reason=\"buffer_full\"} 4\n", "lost_total{reason=\"flood\"} 5\n");
    }

    private static string NumbersOf(ApiAnswer answer) => string.Concat(answer.Being(200).Column("records", "duration_ms"));
}
