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

        string message = UnservedAddresses.Find(side.Store.State, view, hasLog: true, _ => false).Single().Message;

        message.Contains("stop the routing daemon", StringComparison.Ordinal).Should().Be(isNamed);
    }

    [Theory]
    [InlineData(true, false, true, "")]
    [InlineData(true, true, true, "It is assigned to replica *, which does not use it.*")]
    [InlineData(false, false, true, "No replica holds*")]
    [InlineData(false, true, true, "No replica holds*")]
    [InlineData(true, false, false, "No replica within reach holds*")]
    public async Task Find_NoReportHasTheAddress_DeniesAHolderOnlyWithoutALease(bool isLeased, bool reports, bool hasLeader, string message)
    {
        await using HolderSide side = new();
        side.Replica.Apply(new AssignAddress(HolderSide.Vip, default, SoleReplica.Id, default, side.Replica.Status.Term));
        ReplicaFindings report = new("a", Forwards: true, [], 0, [])
        {
            Member = reports ? SoleReplica.Id : new(0x99),
            Served = new HashSet<IPAddress>(),
        };
        FindingsView view = new([], [report], 3) { HasLeader = hasLeader };

        $"[{UnservedAddresses.Find(side.Store.State, view, hasLog: true, _ => isLeased).SingleOrDefault()?.Message}]"
            .Should().Match($"[{message}]");
        UnservedAddresses.MissesHolder(side.Store.State, view.Reports).Should().Be(!reports);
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
