namespace GaleLb.E2E.Tests.Installation;

/// <summary>Compares the unit for podman with the packaged one, and checks the options that gale-lb needs in a container.</summary>
public sealed class PodmanUnitTests
{
    private readonly ILookup<string, string> _podman = Read("configs/package/gale-lb/gale-lb-podman.service");
    private readonly ILookup<string, string> _packaged = Read("eng/package/gale-lb/gale-lb.service");

    private string Run => _podman["ExecStart"].Single();

    [Theory]
    [InlineData("Type")]
    [InlineData("WatchdogSec")]
    [InlineData("WatchdogSignal")]
    [InlineData("TimeoutStartSec")]
    [InlineData("StartLimitIntervalSec")]
    [InlineData("Restart")]
    [InlineData("RestartPreventExitStatus")]
    [InlineData("Slice")]
    [InlineData("CPUWeight")]
    [InlineData("IOWeight")]
    [InlineData("MemoryLow")]
    [InlineData("MemorySwapMax")]
    [InlineData("Nice")]
    public void Setting_OfThePackagedUnit_IsTheSame(string name) => _podman[name].Should().Equal(_packaged[name].Single());

    [Fact]
    public void Container_RightsAndLimits_AreThoseOfThePackagedUnit()
    {
        var capabilities = _packaged["AmbientCapabilities"].Single().Split(' ').Select(name => name["CAP_".Length..]);
        var files = _packaged["LimitNOFILE"].Single();

        Run.Should().ContainAll(
            $" --cap-drop all --cap-add {string.Join(',', capabilities)} ", $" --ulimit nofile={files}:{files} ",
            " --ulimit memlock=-1:-1 ", $" --oom-score-adj {_packaged["OOMScoreAdjust"].Single()} ");
    }

    [Theory]
    [InlineData("--security-opt apparmor=unconfined", "podman's profile forbids writing to /sys/fs/bpf")]
    [InlineData("--security-opt seccomp=unconfined", "podman's filter forbids the system call bpf")]
    [InlineData("--log-driver passthrough", "other drivers write each line to the journal a second time")]
    [InlineData("--sdnotify container", "gale-lb itself reports that it is ready and alive")]
    [InlineData("--env WATCHDOG_USEC", "gale-lb notifies the watchdog only if it has this variable")]
    [InlineData("--cgroups split", "the watchdog must be able to kill the container")]
    public void Container_Option_IsSet(string option, string reason) => Run.Should().Contain($" {option} ", reason);

    [RootFact]
    public async Task Container_CertificateAuthorities_AreThoseOfTheHost()
    {
        const string usual = "/etc/ssl/certs/ca-certificates.crt";
        var prepare = _podman["ExecStartPre"].Single(command => command.Contains("install -d", StringComparison.Ordinal));
        var mounted = Run.Split(' ').Single(word => word.EndsWith($":{usual}:ro", StringComparison.Ordinal)).Split(':')[0];
        var copy = _podman["ExecStartPre"].Single(command => command.Contains(mounted, StringComparison.Ordinal))
            .Replace("$$", "$", StringComparison.Ordinal);

        var authorities = await Command.SucceedAsync(
            "unshare", "--mount", "sh", "-ec", $"mount -t tmpfs tmpfs /run; {prepare}; {copy}; cat {mounted}");

        authorities.Should().Contain((await File.ReadAllTextAsync(usual)).Trim());
    }

    /// <summary>Returns the settings of a unit file by name, with continued lines joined.</summary>
    private static ILookup<string, string> Read(string path) =>
        File.ReadAllText(Path.Combine(Repository.Root, path))
            .Replace("\\\n\t", "", StringComparison.Ordinal).Split('\n')
            .Where(line => line.Contains('=', StringComparison.Ordinal) && line[0] != '#')
            .Select(line => line.Split('=', 2))
            .ToLookup(pair => pair[0], pair => pair[1], StringComparer.Ordinal);
}
