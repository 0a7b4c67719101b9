using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Recovery;

public sealed class RestoredImageTests
{
    [RootFact]
    public async Task TwoRestoredReplicas_ThatElectEachOther_AreFollowedByTheThirdWhoseFindingBringsTheChangesBack()
    {
        await using var cluster = await Cluster.StartAsync("restored-images", new ClusterShape(IsWide: false, [1]) { XdpMode = "off" });
        await RunAsync("galectl block 192.0.2.1 --wait");
        List<DiskImage> images = [new(cluster, 1), new(cluster, 2)];
        await RunAsync("galectl block 192.0.2.2 && galectl node drain node-1 --force");
        await cluster.Api(3).CatchUpAsync();

        Daemon.KillTogether([cluster.Replica(1), cluster.Replica(2)]);
        await Task.WhenAll(Partition.CutBothAsync(1, 3), Partition.CutBothAsync(2, 3));
        images.ForEach(image => image.Restore());
        cluster.StartReplica(1);
        cluster.StartReplica(2);
        await cluster.WaitForLeaderAsync(1, 2);
        await cluster.Api(1).WriteAsync(HttpMethod.Post, "/api/v1/blocks", new { cidr = "192.0.2.3" });
        await Task.WhenAll(cluster.Api(1).CatchUpAsync(), cluster.Api(2).CatchUpAsync());
        await Partition.HealAsync();

        await cluster.Api(1).WaitForFindingAsync("risk changes_lost");
        await cluster.WaitForReadyAsync();
        await cluster.WaitForSameTableAsync(1, 2, 3);
        (await cluster.Api(3).GetTextAsync("/api/v1/blocks")).Should().ContainAll("192.0.2.1", "192.0.2.3").And.NotContain("192.0.2.2");
        var commands = (await cluster.Api(3).GetAsync("/api/v1/status")).GetProperty("health").GetProperty("findings").EnumerateArray()
            .Single(finding => finding.GetProperty("code").GetString() == "changes_lost")
            .GetProperty("mentions").GetProperty("commands").EnumerateArray().Select(command => command.GetString()!).ToList();

        (await RunAsync(commands[0])).Should()
            .Match("*block of 192.0.2.3* would end*drain of node node-1 would return*block of 192.0.2.2* would return*");
        await RunAsync(commands[1]);
        (await cluster.Api(1).GetTextAsync("/api/v1/blocks")).Should().Contain("192.0.2.2");
        (await cluster.Api(1).NodeAsync("node-1"))!.State.Should().Be("draining");

        Task<string> RunAsync(string line) => Command.SucceedAsync(
            "nsenter", $"--net={Topology.Replica(3).Path}", "env", "-C", cluster.Directory,
            $"PATH={Path.GetDirectoryName(cluster.Binary("galectl"))}", $"GALECTL_API=http://127.0.0.1:{Topology.ApiPort}", "/bin/sh", "-c",
            line);
    }
}
