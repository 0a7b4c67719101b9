using System.Net;
using GaleLb.Checks;
using GaleLb.Decisions.Leases;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Floating;
using GaleLb.LoadBalancer.Programs;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;

namespace GaleLb.LoadBalancer.Tests.Floating;

/// <summary>The only replica of a cluster. The test stands in for its checks and for the runner.</summary>
public sealed class FloatingHolderTests : IAsyncDisposable
{
    private static readonly IPAddress Address = IPAddress.Parse("192.0.2.9");

    private static readonly FloatingDefinition Front =
        new("front", [Address]) { HasPrograms = true, ProgramTimeoutMs = 3500, HealthCheck = new() { Rise = 1, Fall = 1 } };

    private readonly HolderSide _side = new();

    public FloatingHolderTests()
    {
        Holder.IsFenced = true;
        Define(Front);
    }

    private FloatingHolder Holder => _side.Floating;

    private IEnumerable<string> Findings => Holder.ReadFindings().Select(finding => finding.Code);

    public ValueTask DisposeAsync() => _side.DisposeAsync();

    [Fact]
    public async Task Address_BeforeAnyReplicaHasPassed_IsNotFenced()
    {
        (await HoldsAfterAsync(CheckOutcome.Failed)).Should().BeFalse();
        _side.DataPlane.Leases.Should().NotContain(lease => lease.Address.Equals(Address));
        Findings.Should().Equal("floating_standby_fails");

        (await HoldsAfterAsync(CheckOutcome.Passed)).Should().BeTrue();
        _side.DataPlane.Leases.Single(lease => lease.IsFloating).Address.Should().Be(Address);
        Findings.Should().BeEmpty();
        _side.HolderLog.Lines.Where(line => line.StartsWith("Floating")).Select(line => line.Split("replica ")[1])
            .Should().Equal("does not pass: why", "passes again");
    }

    [Fact]
    public async Task Address_AssignedBeforeARestart_IsUsedOnlyWithAResultAndAFence()
    {
        _side.Replica.Apply(new AssignAddress(Address, default, SoleReplica.Id, AssignmentReason.First, _side.Replica.Status.Term));
        (await HoldsAfterAsync()).Should().BeFalse();

        Holder.IsFenced = false;
        (await HoldsAfterAsync(CheckOutcome.Passed)).Should().BeFalse();

        Holder.IsFenced = true;
        (await HoldsAfterAsync()).Should().BeTrue();
    }

    [Fact]
    public async Task Recall_WaitsUntilTheRunnerHasReleased()
    {
        await HoldsAfterAsync(CheckOutcome.Passed);
        Hold[] earlier = Holder.ListHolds()!;
        earlier.Single().Addresses.Should().Equal("192.0.2.9");

        (await HoldsAfterAsync(CheckOutcome.Failed)).Should().BeTrue();
        Holder.ListHolds().Should().BeEmpty();
        Holder.Follow(earlier, new([], []));
        await _side.RenewForAsync(TimeSpan.FromMilliseconds(100));
        Holder.Follow([], new(["front"], []));
        (await HoldsAfterAsync()).Should().BeTrue();

        Holder.Follow([], new([], new() { ["front"] = "on_release has failed" }));
        (await HoldsAfterAsync()).Should().BeFalse();
        Findings.Should().Contain("floating_program_failed");
    }

    [Fact]
    public async Task Recall_WaitsOnAFailedServer_IsAnOutage()
    {
        await HoldsAfterAsync(CheckOutcome.Passed);

        (await HoldsAfterAsync(CheckOutcome.Failed)).Should().BeTrue();

        ClientImpact impact = new(_side.Store.State, SoleReplica.Id, forwards: true, new HashSet<IPAddress> { Address });
        Finding finding = impact.Weigh(Holder.ReadFindings().Single());
        (finding.Code, finding.Severity, finding.Subject).Should().Be(("floating_holder_fails", Severity.Outage, "front"));
        finding.Message.Should().Match("why*until on_release has ended*wait_after_failure = false*");
    }

    [Fact]
    public async Task Recall_AfterAFailureWithoutTheWait_GoesAtOnce()
    {
        Define(Front with { WaitsAfterFailure = false });
        await HoldsAfterAsync(CheckOutcome.Passed);

        (await HoldsAfterAsync(CheckOutcome.Failed)).Should().BeFalse();

        Holder.ListHolds().Should().BeEmpty("the runner must still run on_release");
    }

    [Fact]
    public async Task Offer_WhileOnReleaseRunsWithoutTheAddress_DrawsNothingBack()
    {
        Define(Front with { WaitsAfterFailure = false });
        await HoldsAfterAsync(CheckOutcome.Passed);
        Holder.Follow(Holder.ListHolds()!, new(["front"], []));
        Offered().Should().Be(Suitability.Passes);
        await HoldsAfterAsync(CheckOutcome.Failed);
        Offered().Should().Be(Suitability.Refuses);

        Holder.Record(Holder.PlanCheck("front")!, new(CheckOutcome.Passed, ""));

        Offered().Should().Be(Suitability.Retries);
        Holder.Follow([], new([], []));
        Offered().Should().Be(Suitability.Passes);

        Suitability Offered() => Holder.Offer(isReady: true, isStopping: false)["front"].Suitability;
    }

    [Fact]
    public async Task Recall_IsPlanned_WaitsAlthoughOnReleaseStopsTheServer()
    {
        Define(Front with { WaitsAfterFailure = false });
        await HoldsAfterAsync(CheckOutcome.Passed);
        LeaseAnswer recall = new([], [new(Address, new(Holder.ListHolds()![0].Epoch))]);

        Holder.AwaitPrograms(recall).Recalled.Should().BeEmpty();

        (await HoldsAfterAsync(CheckOutcome.Failed)).Should().BeTrue();
        Holder.ReadFindings().Single().Message.Should().EndWith("until on_release has ended");
    }

    [Fact]
    public async Task Recall_RunnerIsSilent_WaitsForTheLimit()
    {
        await HoldsAfterAsync(CheckOutcome.Passed);
        Holder.ReleaseTime.Should().Be(TimeSpan.FromSeconds(3.5));

        bool[] held =
            [await HoldsAfterAsync(CheckOutcome.Failed), await HoldsAfterAsync(), await HoldsAfterAsync(), await HoldsAfterAsync()];

        held.Should().Equal(true, true, true, false);
        Holder.ReleaseTime.Should().Be(TimeSpan.Zero);
    }

    [Fact]
    public async Task Recall_IsWithdrawnDuringOnRelease_StartsTheServerAgainInANewEpoch()
    {
        await HoldsAfterAsync(CheckOutcome.Passed);
        ulong first = Holder.ListHolds()![0].Epoch;
        await HoldsAfterAsync(CheckOutcome.Failed);
        await HoldsAfterAsync(CheckOutcome.Passed);

        Holder.Follow([], new([], []));

        (await HoldsAfterAsync()).Should().BeTrue();
        Holder.ListHolds()![0].Epoch.Should().BeGreaterThan(first);
    }

    [Fact]
    public async Task Section_LosesItsProgramsAndIsRenamed_KeepsServerAndAddress()
    {
        await HoldsAfterAsync(CheckOutcome.Passed);

        Define(Front with { HasPrograms = false });
        (await HoldsAfterAsync()).Should().BeTrue();
        Holder.ListHolds().Should().ContainSingle();

        Define(Front with { HasPrograms = false, Name = "other" });
        Holder.ListHolds()!.Single().Name.Should().Be("other");
        await _side.RenewForAsync(TimeSpan.FromSeconds(1), () => _side.DataPlane.HeldAddresses.Should().Contain(Address));
        Holder.Offers.Keys.Should().Equal("other");
    }

    [Fact]
    public async Task Check_FailsAndTheAddressStays_IsARisk()
    {
        Define(Front with { StaysIfAllFail = true });

        (await HoldsAfterAsync(CheckOutcome.Failed)).Should().BeTrue();
        Findings.Should().Equal("floating_holder_fails");
        Holder.ReadFindings().Single().Severity.Should().Be(Severity.Risk);

        (await HoldsAfterAsync(CheckOutcome.Unreached)).Should().BeTrue();
        Findings.Should().Equal("floating_unchecked");
    }

    [Fact]
    public async Task Stop_AfterOnRelease_DoesNotTakeTheAddressAgain()
    {
        await HoldsAfterAsync(CheckOutcome.Passed);

        Holder.Hold(new Dictionary<IPAddress, HeldAddress>());

        Holder.Offer(isReady: true, isStopping: true)["front"].Suitability.Should().Be(Suitability.Refuses);
    }

    [Fact]
    public void Machine_WithTheAddressOrASmallTable_HasFindings()
    {
        var machine = LoadBalancer.Local.MachineView.None;

        AddressFindings.OfMachine(_side.Store.State, hasSmallFlowTable: false, machine).Should().BeEmpty();
        AddressFindings.OfMachine(State.ClusterState.Empty, hasSmallFlowTable: true, machine).Should().BeEmpty();
        AddressFindings.OfMachine(_side.Store.State, true, machine with { Interfaces = [new("eth0", [new(Address, 24)])] })
            .Select(finding => finding.Code).Should().Equal("flow_table_small", "floating_configured");
    }

    [Theory]
    [InlineData(true, true, true, Suitability.Refuses)]
    [InlineData(false, true, true, Suitability.Yields)]
    [InlineData(true, false, false, Suitability.Yields)]
    [InlineData(true, true, false, Suitability.Passes)]
    public async Task Offer_OfTheHolder_ReachesTheLeader(bool hasPrograms, bool isReady, bool isStopping, Suitability expected)
    {
        Define(Front with { HasPrograms = hasPrograms, Prefer = [Address, IPEndPoint.Parse(SoleReplica.Address).Address] });
        await HoldsAfterAsync(CheckOutcome.Passed);

        LeaseRequest request = new(SoleReplica.Id, 1, true, [], default, null) { Floating = Holder.Offer(isReady, isStopping) };

        LeaseCodec.Read(request.From, LeaseCodec.Write(request)).Floating["front"].Should().Be(new FloatingOffer(expected, 1));
        Holder.Offer(isReady, isStopping).Should().BeSameAs(request.Floating, "heartbeats renew only an unchanged request");
        var introduced = FitnessCodec.Write(ReplicaFitness.Unknown with { Floating = request.Floating });
        FitnessCodec.Read(new() { Fitness = introduced }).Floating.Should().Equal(request.Floating);
    }

    private void Define(FloatingDefinition floating) => _side.Replica
        .Apply(new ApplySettings(_side.Store.State.Baseline with { Floating = [floating] }, [], false, Overrides.None))
            .IsOk.Should().BeTrue();

    /// <summary>Lets a second pass after a result.</summary>
    private async Task<bool> HoldsAfterAsync(CheckOutcome? result = null)
    {
        if (result is { } outcome)
            Holder.Record(Holder.PlanCheck("front")!, new(outcome, "why"));
        await _side.RenewForAsync(TimeSpan.FromSeconds(1));
        return _side.DataPlane.HeldAddresses.Contains(Address);
    }
}
