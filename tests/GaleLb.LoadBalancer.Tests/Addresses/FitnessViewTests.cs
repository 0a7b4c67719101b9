using GaleLb.Decisions.Leases;
using GaleLb.Decisions.Serving;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Addresses;

public sealed class FitnessViewTests
{
    private static readonly MemberId Second = new(2), Third = new(3);

    [Theory]
    [InlineData("yields", "stopped", false, true)]
    [InlineData("yields", "yields", false, true)]
    [InlineData("yields", "fit", false, false)]
    [InlineData("stopped", "stopped", false, false)]
    [InlineData("drained", "stopped", true, true)]
    [InlineData("drained", "stopped", false, false)]
    [InlineData("drained", "fit", true, false)]
    public void AwaitsStandIn_ByTheOtherReplicas_HoldsOnlyIfNoneTakesOverAtOnce(string second, string third, bool isRouted, bool awaits)
    {
        FitnessView view = FitnessView.Empty with
        {
            Own = Fitness("fit"),
            Others = FitnessView.Empty.Others.Add(Second, Fitness(second)).Add(Third, Fitness(third)),
            Drained = second == "drained" ? [Second] : [],
        };

        view.AwaitsStandIn(isRouted).Should().Be(awaits);
    }

    private static ReplicaFitness Fitness(string kind) => ReplicaFitness.Unknown with
    {
        TakesAddresses = kind is "fit" or "drained",
        Services = ReplicaFitness.Unknown.Services.Add("web", new ServiceReach(1, kind == "yields" ? 0 : 1, kind == "yields")),
    };
}
