using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Paths;

namespace GaleLb.LoadBalancer.Tests.Paths;

/// <summary>Clients succeed on a path whose probes fail.</summary>
public sealed class PathRecordTests
{
    private static readonly ProbeOutcome Failed = new(FindingCode.NodeUnreached) { ReachesNode = false };

    [Fact]
    public void After_SlowProbeFromBeforeTheRefutation_DoesNotLetTheSameClientsRefuteTwice()
    {
        PathRecord path = Fail(PathRecord.None, 0).AfterClient(At(12));

        path = Fail(path, 10).AfterClient(At(14));

        Fail(path, 14, 18).Health.Should().Be(PathHealth.Suspect);
    }

    [Fact]
    public void After_ProbeFailsAfterARefutation_ProbesOutOfTurnOnlyUntilASecondClientHasSucceeded()
    {
        PathRecord once = Fail(Fail(PathRecord.None, 0).AfterClient(At(3)), 4);
        PathRecord twice = Fail(once.AfterClient(At(7)), 8);

        (once.Health, once.IsTroubled).Should().Be((PathHealth.Refuted, true));
        (twice.Health, twice.IsTroubled).Should().Be((PathHealth.Refuted, false));
    }

    [Fact]
    public void After_ProbesTellNothingForAWhile_KeepsTheRefutationAsLongAsTheFault()
    {
        PathRecord suspect = Fail(Fail(PathRecord.None, 0).AfterClient(At(3)), 4, 8);

        PathRecord waiting = suspect.After(ProbeOutcome.Unknown, clientsFail: false, At(9));
        PathRecord later = waiting.After(ProbeOutcome.Unknown, clientsFail: false, At(20));

        (waiting.Health, waiting.WasRefuted).Should().Be((PathHealth.Suspect, true));
        (later.Health, later.WasRefuted).Should().Be((PathHealth.Unknown, false));
    }

    [Fact]
    public void AfterClient_MayHaveConnectedBeforeTheFault_ContradictsOnlyTheEarlierSilence()
    {
        PathRecord silent = PathRecord.None.After(ProbeOutcome.Unknown with { ReachesNode = false }, clientsFail: false, At(0));

        PathRecord path = Fail(silent, 4).AfterClient(At(5));

        (path.Health, path.Misses, path.WasRefuted).Should().Be((PathHealth.Suspect, 0, false));
    }

    private static PathRecord Fail(PathRecord path, params int[] seconds) =>
        seconds.Aggregate(path, (record, second) => record.After(Failed, clientsFail: false, At(second)));

    private static TimeSpan At(int seconds) => TimeSpan.FromSeconds(seconds);
}
