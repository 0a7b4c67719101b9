using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings.Configuration;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Services;
using Google.Protobuf;
using Introduction = GaleLb.Rpc.V1.Introduction;

namespace GaleLb.LoadBalancer.Tests.Findings.Configuration;

/// <summary>The service "default" is on the replica's own addresses, which have both IP versions. Its node has only IPv4.</summary>
public sealed class ConfigurationFindingsTests : IAsyncDisposable
{
    private readonly NodeSide _side = new();
    private readonly List<Introduction> _members = [];
    private DataPlaneOptions _options = new() { MemberId = "m", PublicInterface = "pub", PrivateInterface = "priv" };
    private MachineView _machine = MachineView.None;
    private ImmutableArray<IPAddress> _unused = [];
    private ConfigurationFindings? _findings;
    private LastingFindings? _lasting;

    public ConfigurationFindingsTests()
    {
        // With this version, a new service has its nodes without waiting for checks.
        _side.Apply(new RaiseStateVersion(StateVersions.PendingChecks - 1));
        SetInterface("pub", "10.98.1.1/24", "fd98:1::1/64");
        SetInterface("priv", "10.98.2.1/24", "fd98:2::1/64");
        AddNode("a", "10.98.2.11", "default", "web");
    }

    private ConfigurationFindings Source =>
        _findings ??= new(_options, Given.State(() => _side.State), Given.Machine(() => _machine), () => _members, () => _unused);

    public ValueTask DisposeAsync() => _side.DisposeAsync();

    [Fact]
    public void Read_SecondAddress_IsNamedWhileItFailsAndNoNodeIsOfThatVersion()
    {
        AddService("fd98:1::50");
        _side.Apply(new RaiseStateVersion(StateVersions.SecondAddresses));

        Report();
        Lasting().Should().BeEmpty();
        Report("web");
        Lasting().Select(f => (f.Code, f.Severity)).Should().Equal((FindingCode.SecondAddressFailing, Severity.Outage));
        AddNode("c", "fd98:2::13", "web");
        Lasting().Should().BeEmpty();

        void Report(params ImmutableArray<string> failing) =>
            _side.Apply(new NodeSecondAddress("a", _side.Node("a").LastChange, IPAddress.Parse("fd98:2::11"), failing));
    }

    [Fact]
    public void Read_AddressOfAVersionThatNoNodeHas_IsNamedAfterTheDelayUntilOneServes()
    {
        AddService("fd98:1::50");
        Read().Should().BeEmpty();
        Lasting().Should().ContainSingle().Which.Should().BeEquivalentTo(
            new { Code = FindingCode.FamilyWithoutNode, Service = "web", Subject = "fd98:1::50", IsOfCluster = true });

        AddNode("other", "fd98:2::12", "default");
        AddNode("b", "10.98.2.12", "web");
        Read().Should().ContainSingle();

        AddNode("c", "fd98:2::13", "web");
        Read().Should().BeEmpty();
    }

    [Theory]
    [InlineData("web", ForwardingMode.L2, false)]
    [InlineData("web", ForwardingMode.L3, false)]
    [InlineData("web", ForwardingMode.L4, true)]
    [InlineData("without-nodes", ForwardingMode.L4, false)]
    public void Read_VersionOfNodesDoesNotMatter_FindsNothing(string name, ForwardingMode forwarding, bool isWitness)
    {
        _options = _options with { IsWitness = isWitness };
        AddService("fd98:1::50", name, forwarding);

        Lasting().Should().BeEmpty();
    }

    [Theory]
    [InlineData(true, null, "Add one to priv")]
    [InlineData(true, "10.98.2.201", "Add one to source_addresses")]
    [InlineData(true, "fd98:2::201", null)]
    [InlineData(false, null, null)]
    public void Read_PrivateInterfaceWithoutTheVersion_NeedsASourceAddressForNat(bool usesNat, string? source, string? remedy)
    {
        _options = _options with { SourceNat = usesNat, SourceAddresses = source is null ? [] : [IPAddress.Parse(source)] };
        SetInterface("priv", "10.98.2.1/24");
        AddService("fd98:1::50");
        AddNode("b", "fd98:2::12", "web");

        if (remedy is null)
            Lasting().Should().BeEmpty();
        else
            Lasting().Should().ContainSingle(finding => !finding.IsOfCluster).Which.Message.Should().Contain(remedy);
    }

    [Theory]
    [InlineData("10.98.3.50", "eth2", "10.98.3.1/24", "address_on_other_interface")]
    [InlineData("10.98.2.50", "priv", "10.98.2.1/24", "address_on_other_interface")]
    [InlineData("10.98.1.50", "eth2", "10.0.0.1/8")]
    [InlineData("198.51.100.10", "eth2", "10.98.3.1/24", "address_outside_subnets")]
    [InlineData("198.51.100.10", "lo", "198.51.100.1/24", "address_outside_subnets")]
    [InlineData("198.51.100.10", "kube-ipvs0", "198.51.100.10/32", "address_outside_subnets")]
    public void Read_AddressOutsideThePublicNetwork_IsNamed(string address, string name, string own, params string[] codes)
    {
        AddService(address);
        SetInterface(name, own);
        Codes().Should().Equal(codes);

        SetInterface("pub", $"{address}/24");
        SetInterface(name, "192.0.2.1/24");
        Read().Should().BeEmpty();
    }

    [Fact]
    public void Read_UnusedAddresses_AreNamedUntilAServiceHasThemOrTheFileLacksThem()
    {
        _unused = [IPAddress.Parse("10.98.1.50"), IPAddress.Parse("10.98.1.51")];
        Codes().Should().Equal(FindingCode.AddressWithoutService, FindingCode.AddressWithoutService);

        AddService("10.98.1.50");
        Read().Select(finding => finding.Subject).Should().Equal("10.98.1.51");

        _unused = [];
        Read().Should().BeEmpty();
    }

    [Theory]
    [InlineData("10.98.2.201", "10.98.2.201", true, false, "source_address_shared")]
    [InlineData("10.98.2.201", "10.98.3.202", true, false, "source_address_cannot_move")]
    [InlineData("10.98.2.201", "10.98.2.202", true, false, null)]
    [InlineData("10.98.2.201", "10.98.2.201", true, true, null)]
    [InlineData("10.98.2.201", "10.98.3.202", false, false, null)]
    [InlineData("10.99.0.201", "10.99.0.202", true, false, null)]
    public void Read_SourceAddressOfAnotherMember_MustDifferAndBeOnTheSegment(
        string own, string theirs, bool moves, bool isWitness, string? code)
    {
        IPAddress other = IPAddress.Parse(theirs);
        _options = _options with { CopyFlows = moves, SourceAddresses = [IPAddress.Parse(own)] };
        _side.Apply(new SetSourceAddresses(new MemberId(2), [other]));
        _members.Add(new() { MemberId = 2, Witness = isWitness, OwnAddresses = { ByteString.CopyFrom(other.GetAddressBytes()) } });
        Codes().Should().Equal(code is null ? [] : [code]);

        _members.Clear();
        Read().Should().BeEmpty();
    }

    [Theory]
    [InlineData("10.98.2", "10.98.3.2", true, "Nodes in 10.98.2.0/24")]
    [InlineData("10.98.2", "10.98.2.2", true, null)]
    [InlineData("10.98.4", "10.98.3.2", true, null)]
    [InlineData("10.98.4", "10.98.3.2", false, "announce_source_addresses = true")]
    public void Read_RacksWithBgp_NamesOnlyWhatRoutesCannotMove(string rack, string theirs, bool announces, string? message)
    {
        IPAddress other = IPAddress.Parse(theirs);
        _options = _options with { CopyFlows = true, RoutesAddresses = true, SourceAddresses = [IPAddress.Parse($"{rack}.201")] };
        SetInterface("priv", $"{rack}.1/24");
        _options = _options with { AnnounceSourceAddresses = announces };
        _side.Apply(new SetSourceAddresses(new MemberId(2), [other]));
        _members.Add(new() { MemberId = 2, OwnAddresses = { ByteString.CopyFrom(other.GetAddressBytes()) } });

        if (message is null)
            Lasting().Should().BeEmpty();
        else
            Lasting().Should().ContainSingle().Which.Message.Should().Contain(message);
    }

    private Finding[] Lasting()
    {
        _ = Read();
        _side.Time.Advance(TimeSpan.FromSeconds(15));
        return [.. Read()];
    }

    private IEnumerable<string> Codes() => Lasting().Select(finding => finding.Code);

    private void AddService(string address, string name = "web", ForwardingMode forwarding = ForwardingMode.L4) => _side.Apply(
        new AddService(new ServiceDefinition(name, [IPAddress.Parse(address)], 80, Protocol.Tcp, forwarding, HashPolicy.FiveTuple, 80)));

    private void AddNode(string name, string address, params string[] services)
    {
        _side.Apply(new NodeRegister(name, LogIndex.Zero, new(1, IPAddress.Parse(address), 0, 100, [.. services]), Serving: true));
        _side.Apply(new NodeRoutable(name, _side.Node(name).LastChange));
    }

    private void SetInterface(string name, params string[] addresses)
    {
        LocalInterface changed = new(
            name, [.. addresses.Select(a => new LocalAddress(IPAddress.Parse(a.Split('/')[0]), IPNetwork.Parse(a).PrefixLength))]);
        _machine = _machine with { Interfaces = [.. _machine.Interfaces.Where(i => i.Name != name), changed] };
    }

    private List<Finding> Read() => (_lasting ??= new(_side.Time)).Of(Source.Read());
}
