using System.Net;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Commands;

namespace GaleLb.LoadBalancer.Tests.Findings;

public sealed class UnservedAddressesTests
{
    [Theory]
    [InlineData("sources", false, true)]
    [InlineData("sources", true, false)]
    [InlineData("nothing", false, false)]
    [InlineData("all", false, false)]
    public async Task Find_OnlySourcesMoveAndNobodyLeads_NamesTheRoutingDaemon(string moving, bool hasLeader, bool isNamed)
    {
        await using HolderSide side = new();
        if (moving != "nothing")
            side.Replica.Apply(new SetSourceAddresses(SoleReplica.Id, [IPAddress.Parse("10.98.2.51")]));
        if (moving == "all")
            side.Replica.Apply(new AssignAddress(HolderSide.Vip, default, SoleReplica.Id, default, side.Replica.Status.Term));
        ReplicaFindings own = new("a", Forwards: true, [], 0, []) { Served = new HashSet<IPAddress>() };
        FindingsView view = new([], [own], 3) { HasLeader = hasLeader };

        string message = UnservedAddresses.Find(side.Store.State, view, hasLog: true).Single().Message;

        message.Contains("stop the routing daemon", StringComparison.Ordinal).Should().Be(isNamed);
    }

    [Theory]
    [InlineData("address_unserved", "192.0.2.1", true)]
    [InlineData("address_unserved", "192.0.2.2", false)]
    [InlineData("address_unserved", "", false)]
    [InlineData("address_conflict", "192.0.2.1", false)]
    public void IsRefuted_OneReplicaReportsAnAddress_ConcernsOnlyThatAddress(string code, string subject, bool isRefuted)
    {
        ReplicaFindings witness = new("a", Forwards: false, [], 0, []);
        ReplicaFindings holder = new("b", Forwards: true, [], 0, []) { Served = new HashSet<IPAddress> { IPAddress.Parse("192.0.2.1") } };

        UnservedAddresses.IsRefuted(new(code, "why") { Subject = subject }, [witness, holder]).Should().Be(isRefuted);
    }
}
