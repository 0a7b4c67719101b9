using System.Threading.Channels;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Hosting;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Platform;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Hosting;

/// <summary>Runs gale-lb --reload against a listener in this process.</summary>
public sealed class ReloadRequestsTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();
    private readonly Channel<bool> _hangups = Channel.CreateUnbounded<bool>();

    public ReloadRequestsTests() => File.WriteAllText(_file, SampleOptions.Text());

    public void Dispose() => File.Delete(_file);

    [Theory]
    [InlineData(true, 0, "one\ntwo\n", "")]
    [InlineData(false, 1, "", "one\ntwo\n")]
    public async Task Request_ByTheResult_PrintsItsLinesAndSetsTheExitCode(bool isOk, int code, string output, string errors)
    {
        await using ReloadRequests requests = new(
            _file, _ => Task.FromResult(new ReloadResult(isOk, ["one", "two"])), PeerUser.Of, NullLogger.Instance);
        requests.Start(_hangups.Reader);

        (await RequestAsync()).Should().Be((code, output, errors));
    }

    [Theory]
    [InlineData(0, 0, "reloaded\n", "")]
    [InlineData(990, 0, "reloaded\n", "")]
    [InlineData(1000, 1, "", "only root and the user of gale-lb may reload it\n")]
    public async Task Request_ByItsUser_IsForRootAndTheUserOfTheProcess(uint caller, int code, string output, string errors)
    {
        await using ReloadRequests requests = new(
            _file, _ => Task.FromResult(new ReloadResult(true, ["reloaded"])), socket => socket.Connected ? caller : 990,
            NullLogger.Instance);
        requests.Start(_hangups.Reader);

        (await RequestAsync()).Should().Be((code, output, errors));
    }

    [Fact]
    public async Task Request_RequiringChecks_HasItsOwnListener()
    {
        await using ReloadRequests requests = new(
            _file, _ => Task.FromResult(new ReloadResult(true, ["passed"])), PeerUser.Of, NullLogger.Instance);
        requests.StartRequiringChecks();

        (await RequestAsync("--require-checks")).Should().Be((0, "passed\n", ""));
        (await RequestAsync()).Code.Should().Be(1);
    }

    [Fact]
    public async Task Request_NoProcessRunsWithTheFile_SaysSo()
    {
        (int code, _, string errors) = await RequestAsync();

        code.Should().Be(1);
        errors.Should().StartWith($"gale-lb: no gale-lb that was started with {_file} answers");
    }

    [Fact]
    public async Task Hangup_ReloadThrows_IsLoggedAndLaterRequestsAreAnswered()
    {
        ToldLogger<ReloadRequests> log = new();
        await using ReloadRequests requests = new(_file, _ => throw new InvalidOperationException("broken"), PeerUser.Of, log);
        await _hangups.Writer.WriteAsync(true);

        requests.Start(_hangups.Reader);

        (await log.First).Should().Be($"Reload of {_file} failed");
        (await RequestAsync()).Should().Be((1, "", $"the reload of {_file} failed: broken\n"));
    }

    private async Task<(int Code, string Output, string Errors)> RequestAsync(params string[] options)
    {
        await using StringWriter output = new(), errors = new();
        int code = await CommandLine.RunAsync(["--config", _file, "--reload", .. options], output, errors, new ManualTime());
        return (code, output.ToString(), errors.ToString());
    }
}
