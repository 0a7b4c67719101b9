using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Tests.Support;

namespace GaleLb.LoadBalancer.Tests.Findings;

public sealed class LastStopTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory().FullName;
    private readonly ManualTime _time = new();
    private readonly ToldLogger<LastStop> _log = new();

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void Start_AfterAStopInOrder_FindsNothing()
    {
        Start("a").NoteStop();

        Start("b").Read().Should().BeEmpty();
    }

    [Theory]
    [InlineData("a", "crashed")]
    [InlineData("b", "power cut")]
    public void Start_WithoutAStop_IsARiskAndThenANote(string boot, string cause)
    {
        Start("a").Read().Should().BeEmpty();

        LastStop next = Start(boot);

        next.Read().Should().ContainSingle(found => found.Severity == Severity.Risk).Which.Message.Should().Contain(cause);
        _time.Advance(TimeSpan.FromMinutes(10));
        next.Read().Single().Severity.Should().Be(Severity.Note);
        _time.Advance(TimeSpan.FromDays(1));
        next.Read().Should().BeEmpty();
    }

    [Fact]
    public void Start_FileCannotBeWritten_OnlyWarns()
    {
        Directory.CreateDirectory(Path.Combine(_directory, "running"));

        Start("a").Read().Should().BeEmpty();

        _log.Lines.Should().ContainSingle();
    }

    private LastStop Start(string boot)
    {
        string bootId = Path.Combine(_directory, "boot_id");
        File.WriteAllText(bootId, boot);
        LastStop stop = new(_directory, _time, _log);
        stop.NoteStart(bootId);
        return stop;
    }
}
