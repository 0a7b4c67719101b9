using System.Net;
using GaleLb.State.Addresses;
using GaleLb.State.Backups;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Rules;

public sealed class FloatingRulesTests
{
    private static readonly IPAddress Address = IPAddress.Parse("192.0.2.1");
    private static readonly FloatingDefinition Front = new("front", [Address]) { Unit = "nginx", HasPrograms = true };
    private static readonly ServiceDefinition Service = Cluster.Service("vip", 80, "192.0.2.1");
    private static readonly ClusterSettings Plain = new(new(), [Cluster.Web]), Floats = Plain with { Floating = [Front] };

    private readonly Cluster _cluster = Cluster.Bootstrapped();

    [Fact]
    public void FloatingAddress_GetsNoOtherUse()
    {
        Apply(Floats).IsOk.Should().BeTrue();

        _cluster.Apply(new AddService(Service)).Message.Should().Contain("is the floating address 'front'");
        _cluster.Apply(new SetSourceAddresses(new(1), [Address])).Message.Should().Contain("is the floating address 'front'");
        new AddressUsers(_cluster.State, new Dictionary<IpKey, string>()).FindObstacle(IpKey.Of(Address), "g").Should().Contain("'front'");
    }

    [Theory]
    [InlineData("the address of service 'vip'")]
    [InlineData("the source address of")]
    public void AddressInUse_DoesNotBeginToFloat(string use)
    {
        _cluster.Apply(use.Contains("vip") ? new AddService(Service) : new SetSourceAddresses(new(1), [Address])).IsOk.Should().BeTrue();

        Apply(Floats).Message.Should().Contain(use);
        _cluster.Apply(new StageSettings(Floats)).Message.Should().Contain(use);
        _cluster.State.Floating.Should().BeEmpty();
    }

    [Fact]
    public void Sections_OfABackupOrAddressesOfAGroup_AreNotTakenByAFile()
    {
        Apply(Floats);
        RestoreState restore = RestoreState.Of(_cluster.State, force: true);
        Apply(Plain with { Pools = [new("p", [new(IpKey.Of(Address), IpKey.Of(Address), IsPrefix: false)])] });
        _cluster.Apply(new ChangeClaims("g", LogIndex.Zero, 0, [], [new("k", IpKey.Of(Address))])).IsOk.Should().BeTrue();
        Apply(Floats).Message.Should().Contain("assigned to group 'g'");

        _cluster.Apply(restore).IsOk.Should().BeTrue();
        Apply(Plain with { Floating = [Front with { Name = "other" }] }).Message.Should().Contain("already an address of 'front'");
    }

    [Fact]
    public void Apply_BetweenServiceAndFloating_KeepsTheAssignmentUntilNeitherIsLeft()
    {
        Apply(Floats);
        _cluster.Apply(new AssignAddress(Address, LogIndex.Zero, new(1), AssignmentReason.First, new(1)));

        foreach (ClusterSettings next in new[] { Plain with { Services = [Cluster.Web, Service] }, Floats })
        {
            Apply(next).IsOk.Should().BeTrue();
            _cluster.State.Addresses.Should().ContainSingle();
        }

        Apply(Plain).IsOk.Should().BeTrue();
        _cluster.State.Addresses.Should().BeEmpty();
    }

    [Fact]
    public void Stage_InPlaceOfAService_TakesEffectWithTheSwitch()
    {
        Apply(Plain with { Services = [Cluster.Web, Service] });

        _cluster.Apply(new SwitchSettings(_cluster.Apply(new StageSettings(Floats)).Index)).IsOk.Should().BeTrue();

        SettingsInEffect.Of(_cluster.State).Floating.Should().Equal(Front);
    }

    [Fact]
    public void Restore_BringsSectionsThatStayUntilTheyArePruned()
    {
        Apply(Floats);
        RestoreState restore = RestoreState.Of(Backup.Decode(new Backup(_cluster.State, 0).Encode()).State, force: true);
        Apply(Plain);

        _cluster.Apply(restore).IsOk.Should().BeTrue();
        Apply(Plain);
        _cluster.State.Floating.Should().Equal(Front);

        Apply(Plain, prune: true);
        _cluster.Apply(new SetSourceAddresses(new(1), [Address])).IsOk.Should().BeTrue();
        _cluster.Apply(restore).Message.Should().Contain("cannot be a floating address");
    }

    [Fact]
    public void Settings_BeforeStateVersion9_CannotBeStored()
    {
        CommandCodec.FindLaterKey(new StageSettings(Floats), 8).Should().Be("floating");
        (Floats.StateVersionMin, Floats.For(8).Floating.Length).Should().Be((9, 0));
    }

    [Fact]
    public void Settings_WithoutTheWaitAfterAFailure_NeedStateVersion10()
    {
        ClusterSettings quick = Plain with { Floating = [Front with { WaitsAfterFailure = false }] };

        CommandCodec.FindLaterKey(new StageSettings(quick), 9).Should().Be("wait_after_failure");
        (quick.StateVersionMin, quick.For(9).Floating.Length, quick.For(10).Floating.Length).Should().Be((10, 0, 1));
    }

    [Theory]
    [InlineData(64, 16, null)]
    [InlineData(65, 1, "floating.f64.name")]
    [InlineData(5, 205, "floating.f4.addresses")]
    public void Check_ManySections_HasLimits(int sections, int addresses, string? field)
    {
        IEnumerable<FloatingDefinition> all = Enumerable.Range(0, sections).Select(
            i => new FloatingDefinition($"f{i}", [.. Enumerable.Range(1, addresses).Select(j => IPAddress.Parse($"10.0.{i}.{j}"))]));

        (FloatingDefinition.Check([.. all])?.Field).Should().Be(field);
    }

    [Fact]
    public void Apply_ValuesThatNoFileHas_AreRefused()
    {
        FloatingDefinition[] wrong =
        [
            Front with { Name = "a b" }, Front with { Addresses = [IPAddress.Any] }, Front with { Unit = "-H" },
            Front with { Process = "a/b" }, Front with { HealthCheck = new() { IntervalMs = 1 } },
        ];

        wrong.Select(one => Apply(Plain with { Floating = [one] }).Field.Split('.')[^1])
            .Should().Equal("name", "addresses", "unit", "process", "interval");
    }

    private CommandAnswer Apply(ClusterSettings file, bool prune = false) =>
        _cluster.Apply(new ApplySettings(file, [], prune, Overrides.Force));
}
