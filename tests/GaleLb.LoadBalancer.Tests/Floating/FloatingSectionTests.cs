using System.Net;
using GaleLb.Checks;
using GaleLb.Decisions.Leases;
using GaleLb.LoadBalancer.Floating;
using GaleLb.State.Addresses;
using static GaleLb.Decisions.Leases.Suitability;

namespace GaleLb.LoadBalancer.Tests.Floating;

/// <summary>
/// Each character of a history is a second: + and - are results, ? is a check that cannot run, H takes the address, R gives it up, C
/// changes the checks, E changes exec, and P is a pause of the process. rise is 2, and fall is 3.
/// </summary>
public sealed class FloatingSectionTests
{
    private static readonly FloatingDefinition Front = new("front", [IPAddress.Parse("192.0.2.9")]) { Unit = "a", HasPrograms = true };

    [Theory]
    [InlineData("", Unknown)]
    [InlineData("+", Retries)]
    [InlineData("++", Passes)]
    [InlineData("+H", Passes)]
    [InlineData("+-+", Retries)]
    [InlineData("++-+", Passes)]
    [InlineData("++P+", Retries)]
    [InlineData("-+", Retries)]
    [InlineData("+---+", Refuses)]
    [InlineData("-++", Passes)]
    [InlineData("+H--+--", Passes)]
    [InlineData("+H---", Refuses)]
    [InlineData("+H??????????", Unknown)]
    [InlineData("+H???????????", Yields)]
    [InlineData("+H???????????+", Passes)]
    [InlineData("+HC---", Yields)]
    [InlineData("+HC---R", Refuses)]
    [InlineData("+HC+---", Refuses)]
    [InlineData("+C---", Refuses)]
    [InlineData("H-", Yields)]
    [InlineData("+C", Unknown)]
    [InlineData("+E-", Refuses)]
    [InlineData("+HE---", Yields)]
    [InlineData("+H-E--", Refuses)]
    [InlineData("+-", Retries)]
    [InlineData("+P", Unknown)]
    [InlineData("+HP", Unknown)]
    [InlineData("+HP-", Refuses)]
    public void Judge_History(string history, Suitability expected) => Play(Front, history).Should().Be(expected);

    [Theory]
    [InlineData("-", LastResort)]
    [InlineData("+HC---", LastResort)]
    [InlineData("???????????", Yields)]
    public void Judge_AddressThatStays(string history, Suitability expected) =>
        Play(Front with { StaysIfAllFail = true }, history).Should().Be(expected);

    [Theory]
    [InlineData("+", Passes)]
    [InlineData("+H----", Passes)]
    [InlineData("+H-----", Refuses)]
    [InlineData("+H+---", Refuses)]
    [InlineData("+H+---R++++", Refuses)]
    [InlineData("+H+---R+++++", Retries)]
    [InlineData("+H+---R+++++H-", Passes)]
    [InlineData("+H+---R+++++H+R", Passes)]
    [InlineData("+H+C---", Unknown)]
    [InlineData("+H+???????????", Unknown)]
    [InlineData("+H???????????", Yields)]
    public void Judge_ServerThatNeedsTheAddress(string history, Suitability expected) =>
        Play(Front with { StartTimeMs = 5000 }, history).Should().Be(expected);

    [Theory]
    [InlineData(0, "", "", Passes)]
    [InlineData(80, "", "", Retries)]
    [InlineData(0, "nginx", "", Retries)]
    [InlineData(0, "", "digest", Retries)]
    public void Judge_FirstPass_WaitsForRiseOnlyWithACheck(ushort port, string process, string exec, Suitability expected)
    {
        FloatingSection section = new(Front with { Unit = "", Process = process, HealthCheck = new() { Port = port } });

        section.Record(section.PlanCheck(TimeSpan.Zero), new(CheckOutcome.Passed, "", exec), TimeSpan.Zero);

        section.Judge(TimeSpan.Zero).Should().Be((expected, ""));
    }

    [Fact]
    public void Record_ResultOfAFormerCheck_IsDiscarded()
    {
        FloatingSection section = new(Front);
        FloatingCheck former = section.PlanCheck(TimeSpan.Zero);
        section.Follow(Front with { Unit = "b" });

        section.Record(former, new(CheckOutcome.Passed, ""), TimeSpan.Zero);

        section.Judge(TimeSpan.Zero).Suitability.Should().Be(Unknown);
    }

    [Theory]
    [InlineData(7, 2000, true)]
    [InlineData(7, 2001, false)]
    [InlineData(8, 500, false)]
    public void Hold_NextLease_ContinuesTheTenureOnlyInItsEpochAndGrace(ulong epoch, int atMs, bool continues)
    {
        FloatingSection section = new(Front);
        section.Hold([Lease(TimeSpan.Zero)], TimeSpan.Zero);
        Tenure first = section.Tenure!;

        section.Hold([Lease(TimeSpan.FromMilliseconds(atMs), epoch)], TimeSpan.FromMilliseconds(atMs));

        (section.Tenure == first, section.Tenure!.Epoch).Should().Be((continues, epoch));
    }

    private static HeldAddress Lease(TimeSpan now, ulong epoch = 7) =>
        new(new(Front.Addresses[0], new(epoch)), now + TimeSpan.FromSeconds(1));

    private static Suitability Play(FloatingDefinition definition, string history)
    {
        FloatingSection section = new(definition);
        TimeSpan now = TimeSpan.Zero;
        string exec = "first";
        foreach (char step in history)
        {
            now += TimeSpan.FromSeconds(step == 'P' ? 60 : 1);
            exec = step == 'E' ? "other" : exec;
            section.NoticePause(now);
            section.Hold(step == 'H' || (section.Tenure is not null && step != 'R') ? [Lease(now)] : [], now);
            section.Follow(step == 'C' ? definition with { Unit = "b" } : section.Definition);
            if ("+-?".IndexOf(step, StringComparison.Ordinal) is >= 0 and var outcome)
                section.Record(section.PlanCheck(now), new((CheckOutcome)outcome, "why", exec), now);
        }

        return section.Judge(now).Suitability;
    }
}
