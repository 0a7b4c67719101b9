using GaleLb.LoadBalancer.Programs;

namespace GaleLb.LoadBalancer.Tests.Programs;

public sealed class HoldProgramsTests
{
    private readonly List<string> _calls = [];
    private HoldPrograms _programs;
    private Task<string?> _result = Task.FromResult<string?>(null);
    private StartedHold[] _saved = [];
    private TimeSpan _now = TimeSpan.FromSeconds(100);
    private string? _onRelease = "down";

    public HoldProgramsTests() => _programs = Start();

    [Fact]
    public void Address_ComesTwiceWhileAProgramRuns_RunsThemInTurn()
    {
        TaskCompletionSource<string?> slow = new();
        _result = slow.Task;
        _programs.Follow([Held()]);
        _programs.Follow([]).Unreleased.Should().Equal("a");
        _programs.Follow([Held(epoch: 2)]);
        _calls.Should().Equal("up a1");

        slow.SetResult(null);

        _programs.Follow([Held(epoch: 2)]);
        _programs.Follow([]).Unreleased.Should().BeEmpty();
        _calls.Should().Equal("up a1", "down a1", "up a2", "down a2");
        _saved.Should().BeEmpty();
    }

    [Fact]
    public void Lease_Ends_ReleasesAfterTheGraceAlsoIfItIsRepeated()
    {
        Hold last = Held();
        _programs.Follow([last]);
        Tick(14);
        _programs.Follow([last]);
        _calls.Should().Equal("up a1");

        Tick(1);
        _programs.Follow([last]);
        _calls.Should().Equal("up a1", "down a1");

        _programs.Follow([Held()]);
        _calls.Should().Equal("up a1", "down a1", "up a1");
    }

    [Fact]
    public void Runner_IsPausedAgainAndAgain_StopsNoServer()
    {
        for (int pause = 0; pause < 20; pause++)
        {
            _programs.Follow([Held()]);
            _now += TimeSpan.FromMinutes(1);
            Tick(2);
        }

        _calls.Should().Equal("up a1");
    }

    [Fact]
    public void Hold_IsReadAfterItsEnd_StartsNothing()
    {
        _programs.Follow([Held() with { Until = TimeSpan.FromSeconds(99) }]);

        _calls.Should().BeEmpty();
    }

    [Theory]
    [InlineData(true, "up a1")]
    [InlineData(false, "up a1,down a1")]
    public async Task Runner_Restarts_ReleasesOnlyWithoutARenewal(bool isRenewed, string calls)
    {
        _programs.Follow([Held()]);
        await _programs.StopAsync();
        _programs.Follow([]);

        _programs = Start();
        Tick(49);
        if (isRenewed)
            _programs.Follow([Held()]);
        Tick(1);

        _calls.Should().Equal(calls.Split(','));
    }

    [Fact]
    public void Runner_CrashesDuringEachProgram_RepeatsIt()
    {
        _result = new TaskCompletionSource<string?>().Task;
        _programs.Follow([Held()]);

        Start().Follow([Held()]);
        Start().Follow([]);
        Start().Follow([Held()]);

        _calls.Should().Equal("up a1", "up a1", "down a1", "down a1");
    }

    [Theory]
    [InlineData("other", "other a1")]
    [InlineData(null, "down a1")]
    public void File_ChangesDuringTheHold_ReleasesWithItsLastProgram(string? onRelease, string call)
    {
        _programs.Follow([Held()]);
        _onRelease = onRelease;
        _programs.Follow([Held()]);

        _programs.Follow([]);

        _calls.Should().Equal("up a1", call);
    }

    [Fact]
    public void Section_IsRenamed_RunsNothingUntilItGoes()
    {
        _programs.Follow([Held()]);
        _onRelease = null;

        _programs.Follow([Held() with { Name = "b" }]).Unreleased.Should().Equal("b");
        _programs.Follow([]);

        _calls.Should().Equal("up a1", "down b1");
    }

    [Fact]
    public void Section_GetsTheAddressOfAnother_WaitsForItsRelease()
    {
        _programs.Follow([Held() with { Addresses = ["192.0.2.7"] }]);
        _programs.Follow([Held()]);
        _result = new TaskCompletionSource<string?>().Task;

        _programs.Follow([Held(epoch: 2) with { Name = "b" }, Held() with { Name = "c", Addresses = ["192.0.2.2"] }]);

        _calls.Should().Equal("up a1", "down a1", "up c1");
    }

    [Fact]
    public void Program_Fails_IsReportedUntilOneSucceeds()
    {
        _result = Task.FromResult<string?>("failed");
        _programs.Follow([Held()]).Failures["a"].Should().Be("failed");

        _result = Task.FromResult<string?>(null);
        _programs.Follow([]).Failures.Should().BeEmpty();
    }

    private Hold Held(ulong epoch = 1) => new("a", epoch, ["192.0.2.1"], _now + TimeSpan.FromMilliseconds(500), TimeSpan.FromSeconds(5));

    private void Tick(int times)
    {
        for (int i = 0; i < times; i++)
        {
            _now += HoldPrograms.TickInterval;
            _programs.Tick();
        }
    }

    private HoldPrograms Start()
    {
        HoldPrograms programs = new(
            name => _onRelease is null ? null : new(name, [], ["up"], [_onRelease]),
            (_, command, hold) =>
            {
                _calls.Add($"{command[0]} {hold.Name}{hold.Epoch}");
                return _result;
            },
            saved => _saved = saved, () => _now);
        programs.Resume(_saved);
        return programs;
    }
}
