using System.Net;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Layout;

namespace GaleLb.DataPlane.Tests.Addresses;

/// <summary>Which claims of other machines are conflicts.</summary>
public sealed class ClaimHistoryTests
{
    private static readonly IPAddress Vip = IPAddress.Parse("203.0.113.10");
    private static readonly MacAddress Other = new(2, 0, 0, 0, 0, 7);
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(250);

    private readonly ClaimHistory _history = new();
    private TimeSpan _now = TimeSpan.FromSeconds(100);

    [Fact]
    public void Machine_OnlyAnswersQuestions_IsAConflictUntilItHasStopped()
    {
        Run(seconds: 8, answers: true).Should().Equal((Vip, Other));
        Run(seconds: 25).Should().ContainSingle("answers get lost");
        Run(seconds: 12).Should().BeEmpty();
    }

    [Fact]
    public void FormerHolder_ClaimsTheAddressForItsLifetime_IsNoConflict()
    {
        Run(seconds: 4.5, announces: true).Should().BeEmpty();
        Run(seconds: 15).Should().BeEmpty();
    }

    /// <summary>As a replica does that kept the address without a quorum, until it hears the holder.</summary>
    [Fact]
    public void Machine_ClaimsTheAddressForAMoment_IsNoConflict()
    {
        Run(seconds: 6);

        Run(seconds: 1.5, announces: true).Should().BeEmpty();
        Run(seconds: 15).Should().BeEmpty();
    }

    [Fact]
    public void Holder_ClaimsTheAddressWhileThisReplicaHasNoLease_IsNoConflict()
    {
        Run(seconds: 6);
        for (int second = 0; second < 10; second++)
            _history.NoteClaim(Vip, Other, _now += TimeSpan.FromSeconds(1));

        Run(seconds: 4, announces: true).Should().BeEmpty("the frames may have waited while this process was paused");
    }

    [Fact]
    public void Gateway_AnswersForEveryAddress_IsNoConflict()
    {
        _history.NoteProxy(Other, _now);

        Run(seconds: 20, answers: true).Should().BeEmpty();
    }

    private List<(IPAddress Address, MacAddress By)> Run(double seconds, bool answers = false, bool announces = false)
    {
        for (TimeSpan end = _now + TimeSpan.FromSeconds(seconds); _now < end; _now += Step)
        {
            _history.Hold(Vip, _now + (2 * Step), _now);
            if ((_history.TakeQuestions(_now).Contains(Vip) && answers) || announces)
                _history.NoteClaim(Vip, Other, _now);
        }

        return _history.FindConflicts(_now);
    }
}
