using System.Net;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Problems;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Commands;

namespace GaleLb.LoadBalancer.Tests.Findings;

public sealed class UnservedAddressesTests
{
    [Theory]
    [InlineData(true, false, true)]
    [InlineData(true, true, false)]
    [InlineData(false, false, false)]
    public async Task Find_OnlySourcesMoveAndNobodyLeads_NamesTheRoutingDaemon(bool hasSources, bool hasLeader, bool isNamed)
    {
        await using HolderSide side = new();
        if (hasSources)
            side.Replica.Apply(new SetSourceAddresses(SoleReplica.Id, [IPAddress.Parse("10.98.2.51")]));
        ReplicaFindings own = new("a", Forwards: true, [], 0, []) { Served = new HashSet<IPAddress>() };
        FindingsView view = new([], [own], 3) { HasLeader = hasLeader };

        string message = UnservedAddresses.Find(side.Store.State, view, hasLog: true).Single().Message;

        message.Contains("stop the routing daemon", StringComparison.Ordinal).Should().Be(isNamed);
    }
}
