using System.Net;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Findings.Configuration;
using GaleLb.LoadBalancer.Local;
using GaleLb.State;

namespace GaleLb.LoadBalancer.Tests.Findings;

public sealed class FloatingFindingsTests
{
    private static readonly IPAddress Address = IPAddress.Parse("192.0.2.9");
    private static readonly ClusterState Floats = ClusterState.Empty with { ClusterId = new(1), Floating = [new("front", [Address])] };

    [Theory]
    [InlineData(true, true, "", "floating addresses are held")]
    [InlineData(false, true, "*`galectl addresses` shows their checks*", "no floating address has a holder yet")]
    [InlineData(false, false, "*Restore the quorum.", "this replica has no leader*")]
    [InlineData(null, true, "*failover = \"arp\".", "no floating address has a holder yet")]
    public void Address_WithoutAHolder_IsUnservedWithItsCause(bool? holds, bool hasLeader, string finding, string summary)
    {
        ReplicaFindings own = new("a", Forwards: true, [], 0, []) { Served = holds is { } known ? Served(known) : null };
        FindingsView view = new([], [own], 1) { HasLeader = hasLeader, HasFloating = true };

        $"[{UnservedAddresses.Find(Floats, view, hasLog: true, _ => false).SingleOrDefault()?.Message}]".Should().Match($"[{finding}]");
        view.Summary.Should().Match(summary);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Address_InTheNetworkOfAnotherInterfaceOrOnAnotherMachine_IsAnOutageOnItsHolder(bool holds)
    {
        MachineView machine = MachineView.None with { Interfaces = [new("eth1", [new(IPAddress.Parse("192.0.2.1"), 24)])] };
        ClientImpact impact = new(Floats, default, forwards: true, Served(holds));

        Finding misplaced = ServiceAddressFindings.OnOtherInterfaces(Floats, machine, ["eth0"]).Single();

        misplaced.Message.Should().Contain("of eth1, but it floats on eth0");
        new[] { misplaced, new(FindingCode.AddressConflict, ""), new(FindingCode.NodesUnreached, "") }
            .Select(finding => impact.Weigh(finding).Severity == Severity.Outage).Should().Equal(holds, holds, false);
    }

    [Theory]
    [InlineData("192.0.2.0/24")]
    [InlineData("198.51.100.0/24", "address_outside_subnets")]
    public void Address_InARouteOfItsInterface_IsNotOutside(string route, params string[] codes)
    {
        MachineView machine = MachineView.None with { PublicRoutes = [IPNetwork.Parse(route)] };

        ServiceAddressFindings.OnOtherInterfaces(Floats, machine, ["eth0"]).Select(finding => finding.Code).Should().Equal(codes);
    }

    private static HashSet<IPAddress> Served(bool holds) => holds ? [Address] : [];
}
