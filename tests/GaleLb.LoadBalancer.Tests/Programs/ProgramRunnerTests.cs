using System.Net;
using System.Net.Sockets;
using System.Runtime.Versioning;
using GaleLb.Checks;
using GaleLb.DataPlane;
using GaleLb.Decisions.Leases;
using GaleLb.LoadBalancer.Floating;
using GaleLb.LoadBalancer.Programs;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Addresses;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Programs;

/// <summary>The checks of a replica and a runner with real programs, through their socket.</summary>
[SupportedOSPlatform("linux")]
public sealed class ProgramRunnerTests : IAsyncLifetime, IDisposable
{
    private static readonly IPAddress Address = IPAddress.Parse("192.0.2.9");
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    // The path of a socket must be short.
    private readonly string _folder = Directory.CreateDirectory($"/tmp/galelb-{Guid.NewGuid():N}", (UnixFileMode)0b111_000_000).FullName;
    private readonly ManualTime _time = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly FloatingHolder _holder;
    private readonly ProgramLink _link;
    private readonly FloatingChecker _checker;
    private readonly Task _runner;
    private TimeSpan _now;
    private System.Collections.Immutable.ImmutableArray<FloatingDefinition> _defined =
        [new("front", [Address]) { HasPrograms = true, HealthCheck = new() { Rise = 1, Fall = 1 } }];

    public ProgramRunnerTests()
    {
        _holder = new(IPAddress.Loopback, Given.Floating(() => _defined), () => _now, NullLogger.Instance);
        _link = new(_holder, _folder, _time, NullLogger<ProgramLink>.Instance);
        _checker = new(
            _holder, Given.Floating(() => _defined), new MemoryDataPlane(new() { MemberId = "m", PrivateInterface = "priv" }, _time),
            new CheckRunner(new(_folder), _time), _link, IPAddress.Loopback, _time, NullLogger<FloatingChecker>.Instance);
        _runner = RunAsync();
    }

    private string FilePath => Path.Combine(_folder, "lb.toml");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _checker.DisposeAsync();
        await _link.DisposeAsync();
        await _stop.CancelAsync();
        await _runner;
        Directory.Delete(_folder, recursive: true);
    }

    public void Dispose() => _stop.Dispose();

    [Theory]
    [InlineData("exec = ['/bin/true']", "Passes: ")]
    [InlineData("on_hold = ['/bin/false']", "Passes: ")]
    [InlineData("exec = ['/bin/sh', '-c', 'exit 3']", "Refuses: /bin/sh exited with 3")]
    [InlineData("on_release = ['/no/such']", "Unknown: /no/such: *")]
    [InlineData("exec = ['/etc/passwd']", "Unknown: /etc/passwd is not executable")]
    [InlineData("exec = ['/tmp']", "Unknown: others than root can write to /tmp*")]
    [InlineData("programs = true", "Unknown: *lb.toml names no programs*")]
    [InlineData("exec = ['/bin/true -phunter2']", "Unknown: /bin/true… does not exist; expected only the program*in another")]
    [InlineData("failback = 'hunter2'", "Unknown: *floating[0].failback: correct the error that --check-config shows, and then*")]
    [InlineData("exec = 3", "Unknown: *floating[0].exec*")]
    public async Task Check_ProgramsOfTheFile_DecideTheOffer(string keys, string offer)
    {
        Write(keys);

        (await CheckAsync()).Should().Match(offer);
    }

    [Theory]
    [InlineData("exec = ['/no/such']", false, true, "LastResort")]
    [InlineData("exec = ['/no/such']", false, false, "Yields")]
    [InlineData("on_hold = ['/no/such']", false, true, "Yields")]
    [InlineData("programs = true", false, true, "Yields")]
    [InlineData("", true, true, "LastResort")]
    [InlineData("on_hold = ['/bin/true']", true, true, "LastResort")]
    [InlineData("on_release = ['/no/such']", true, true, "Yields")]
    public async Task Check_CannotRun_TakesAnAddressThatStaysIfAllElseWorks(string keys, bool lacksPassword, bool stays, string offer)
    {
        State.Services.ServiceCheck? login = lacksPassword ? new() { Port = 1, Send = "{password}", PasswordFile = "none" } : null;
        _defined = [_defined[0] with { StaysIfAllFail = stays, HasPrograms = keys.Length > 0, HealthCheck = login }];
        Write(keys);

        for (; _now < FloatingSection.ObstacleTime; _now += Second)
            (await CheckAsync()).Should().StartWith("Unknown");

        (await CheckAsync()).Should().StartWith(offer);
    }

    [Fact]
    public async Task File_IsReadAtAReload_UnlessItIsWrongOrOthersCanWriteIt()
    {
        Write("exec = ['/bin/true']");
        (await CheckAsync()).Should().StartWith("Passes");
        Write("exec = ['/bin/false']");
        (await CheckAsync()).Should().StartWith("Passes");

        File.SetUnixFileMode(FilePath, (UnixFileMode)0b110_000_010);
        (await ReloadAsync()).Should().StartWith("Passes");
        _holder.ReadFindings().Single().Message.Should().Match("the former programs stay*others than root can write*");
        Write("programs = true");
        (await ReloadAsync()).Should().StartWith("Passes");
        Write("exec = ['/bin/false'");
        (await ReloadAsync()).Should().StartWith("Passes");
        Write("exec = ['/bin/false']");
        (await ReloadAsync()).Should().StartWith("Refuses");
    }

    [Fact]
    public async Task File_IsCopiedAfterItsSectionWasApplied_AsksForAReload()
    {
        Write("");
        (await CheckAsync()).Should().Contain("names no programs");

        Write("on_hold = ['/bin/true']");

        (await CheckAsync()).Should().Be($"Unknown: {FilePath} has changed since its programs were read; reload gale-lb");
        (await ReloadAsync()).Should().StartWith("Passes");
    }

    [Fact]
    public async Task Check_PortAndProcess_MustBothPass()
    {
        using Socket server = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        server.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        ushort port = (ushort)((IPEndPoint)server.LocalEndPoint!).Port;
        _defined = [new("front", [Address]) { Process = "galelb-none", HealthCheck = new() { Port = port, Rise = 1 } }];
        (await CheckAsync()).Should().Match("Refuses: *refused*");

        server.Listen();
        (await CheckAsync()).Should().Contain("galelb-none");

        _defined = [_defined[0] with { Process = File.ReadAllText("/proc/self/comm").Trim() }];
        (await CheckAsync()).Should().StartWith("Passes");

        _defined = [_defined[0] with { HealthCheck = new() { Port = port, Send = "{password}", PasswordFile = "none" } }];
        (await CheckAsync()).Should().StartWith("Unknown: password_file");
    }

    [Fact]
    public async Task Check_ServerThatNeedsTheAddress_OnlyAsksForItsPrograms()
    {
        _defined = [_defined[0] with { StartTimeMs = 1000, Process = "galelb-none", HealthCheck = new() { Port = 1 } }];
        Write("programs = true");
        (await CheckAsync()).Should().StartWith("Unknown");

        Write("exec = ['/bin/false']");
        (await ReloadAsync()).Should().StartWith("Passes");
    }

    [Fact]
    public async Task Check_ServerThatHasItsAddress_IsReachedThere()
    {
        using TcpListener server = new(IPAddress.Parse("127.0.0.9"), 0);
        server.Start();
        IPEndPoint at = (IPEndPoint)server.LocalEndpoint;
        _defined = [new("front", [at.Address]) { StartTimeMs = 1000, HealthCheck = new() { Port = (ushort)at.Port, Fall = 1 } }];
        _holder.Hold(new Dictionary<IPAddress, HeldAddress> { [at.Address] = new(new(at.Address, new(7)), Second) });
        (await CheckAsync()).Should().StartWith("Passes");

        // A program that another test is starting can still have the socket.
        server.Stop();
        string offer = await CheckAsync();
        for (int i = 0; i < 10_000 && offer.StartsWith("Passes"); i++)
            offer = await CheckAsync();

        offer.Should().Match($"Refuses: *{at}*");
    }

    [Theory]
    [InlineData("--check-config", 0, "floating.front: /no/such: ")]
    [InlineData("--detach", 2, "--run-programs is a process of its own")]
    public async Task CommandLine_WithAnotherOption_StartsNoRunner(string option, int exitCode, string message)
    {
        Write("exec = ['/no/such']");
        await using StringWriter output = new();

        int code = await LoadBalancer.Hosting.CommandLine.RunAsync(["--config", FilePath, "--run-programs", option], output, output, _time);

        code.Should().Be(exitCode);
        output.ToString().Should().Contain(message);
    }

    [Theory]
    [InlineData("exec", "echo true >c", true, "Unknown: */c does not begin with*")]
    [InlineData("on_hold", "echo true >c", true, "Passes: ")]
    [InlineData("on_release", ": >empty; ln -s empty c", true, "Passes: ")]
    [InlineData("exec", "echo '#!/bin/sh' >c", false, "Passes: ")]
    [InlineData("on_hold", "cp /bin/true c", false, "Passes: ")]
    public async Task Program_WithoutItsFirstLine_IsNamed(string key, string making, bool warns, string offer)
    {
        await CheckProgram.RunAsync(["sh", "-c", $"cd {_folder}; {making}; chmod 700 c"], _stop.Token);
        Write($"{key} = ['{_folder}/c']");
        await using StringWriter output = new();

        int code = await LoadBalancer.Hosting.CommandLine.RunAsync(["--config", FilePath, "--check-config"], output, output, _time);

        (code, output.ToString().Contains($"floating.front: {_folder}/c does not begin with")).Should().Be((0, warns));
        (await CheckAsync()).Should().Match(offer);
    }

    [Fact]
    public async Task Check_ProgramIsReplacedByOneThatFails_KeepsTheHolder()
    {
        await CheckProgram.RunAsync(["sh", "-c", $"cd {_folder}; printf '#!/bin/sh\\n' >c; chmod 700 c; touch -d @1 c"], _stop.Token);
        Write($"exec = ['{_folder}/c']");
        (await CheckAsync()).Should().StartWith("Passes");
        _holder.Hold(new Dictionary<IPAddress, HeldAddress> { [Address] = new(new(Address, new(7)), Second) });

        await CheckProgram.RunAsync(["sh", "-c", $"echo false >>{_folder}/c"], _stop.Token);

        (await CheckAsync()).Should().StartWith("Yields");
    }

    [Fact]
    public async Task Check_RunsOncePerInterval_AndAtOnceAfterAChange()
    {
        Write($"exec = ['/bin/sh', '-c', 'echo >>{_folder}/runs']");
        await CheckAsync();
        await CheckAsync(seconds: 1);
        File.ReadAllLines($"{_folder}/runs").Should().HaveCount(1);

        await CheckAsync(seconds: 1);
        _defined = [_defined[0] with { Failback = false }];
        await CheckAsync(seconds: 0);
        File.ReadAllLines($"{_folder}/runs").Should().HaveCount(3);
    }

    [Fact]
    public async Task Check_WithoutARunner_NamesIt()
    {
        await this.Awaiting(second => second.RunAsync()).Should().ThrowAsync<IOException>("one runner is enough");
        await _stop.CancelAsync();
        await _runner;

        await _link.RunOnceAsync(CancellationToken.None);

        (await CheckAsync()).Should().Match("Unknown: gale-lb --run-programs does not answer at */socket (it does not exist)*");
    }

    [Fact]
    public async Task Hold_ComesAndGoes_RunsBothProgramsWithTheirEnvironment()
    {
        Write($"on_hold = ['/bin/sh', '-c', 'echo $GALE_NAME $GALE_ADDRESSES $GALE_EPOCH >{_folder}/out']\non_release = ['/bin/false']");
        await _link.RunOnceAsync(CancellationToken.None);
        _holder.Hold(new Dictionary<IPAddress, HeldAddress> { [Address] = new(new(Address, new(7)), Second) });
        await _link.RunOnceAsync(CancellationToken.None);

        LeaseAnswer recall = new([], [new(Address, new(7))]);
        using CancellationTokenSource limit = new(TimeSpan.FromMinutes(1));
        while (_holder.AwaitPrograms(recall).Recalled.IsEmpty)
        {
            await Task.Delay(10, limit.Token);
            await _link.RunOnceAsync(limit.Token);
        }

        File.ReadAllText($"{_folder}/out").Should().Be("front 192.0.2.9 7\n");
        _holder.ReadFindings().Single().Message.Should().Be("on_release has failed: /bin/false exited with 1");
    }

    [Theory]
    [InlineData("192.0.2.9; reboot", null, 1)]
    [InlineData("fe80::1%$(reboot)", null, 1)]
    [InlineData("192.0.2.9", null, -1)]
    [InlineData(null, "--host=elsewhere", 1)]
    [InlineData(null, "", 3601)]
    [InlineData("192.0.2.9", null, 1, "front; true")]
    [InlineData("192.0.2.9", null, 1, "../front")]
    [InlineData("192.0.2.9", null, 1, "")]
    public async Task Request_ThatNoReplicaSends_IsRefused(string? address, string? unit, int seconds, string name = "front")
    {
        using ProgramConnection connection = await ProgramConnection.OpenAsync(_folder, _stop.Token);
        ProgramRequest request = unit is null
            ? new("", [new(name, 1, [address!], Second, seconds * Second)], null)
            : new("", null, new("front", unit, "", false, false, seconds * Second));

        await connection.Awaiting(c => c.AskAsync(request, ProgramJson.Default.ProgramStatus, _stop.Token))
            .Should().ThrowAsync<IOException>();
    }

    [Fact]
    public async Task Programs_ThatHang_AreKilled()
    {
        Write("exec = ['/bin/sleep', '300']");
        ProgramFile file = new(FilePath, NullLogger.Instance);
        file.Follow("");
        ProgramCalls calls = new(file, new MachineCheckRunner(), _time, NullLogger.Instance);
        Task<string?> hold = calls.RunAsync("on_hold", ["/bin/sleep", "300"], new("front", 1, [], Second, Second));
        var check = calls.CheckAsync(new("front", "", "", true, true, Second), _stop.Token);

        _time.Advance(Second);

        (await hold).Should().EndWith("was killed after the program_timeout of 1s");
        ((await check).Outcome, (await check).Detail).Should().Be((CheckOutcome.Failed, "/bin/sleep did not end within the timeout of 1s"));
    }

    [Fact]
    public void TrustedPath_ThroughLinks_ChecksEachDirectoryOnTheWay()
    {
        Directory.CreateDirectory($"{_folder}/open");
        File.CreateSymbolicLink($"{_folder}/open/inner", "/bin/true");
        File.CreateSymbolicLink($"{_folder}/outer", "open/inner");
        File.CreateSymbolicLink($"{_folder}/loop", "loop");

        File.SetUnixFileMode($"{_folder}/open", (UnixFileMode)0b111_101_101);
        TrustedPath.FindFault($"{_folder}/outer").Should().BeNull();
        File.SetUnixFileMode($"{_folder}/open", (UnixFileMode)0b111_101_111);
        TrustedPath.FindFault($"{_folder}/outer").Should().Contain($"can write to {_folder}/open,");
        TrustedPath.FindFault($"{_folder}/loop").Should().NotBeNull();
    }

    [RootTheory]
    [InlineData("1:0", "*belongs to user 1*")]
    [InlineData("0:0", "others than root*")]
    public async Task TrustedPath_FileThatItsGroupCanWrite_IsRefused(string owner, string fault)
    {
        Write("");
        File.SetUnixFileMode(FilePath, (UnixFileMode)0b110_110_000);
        (await CheckProgram.RunAsync(["chown", owner, FilePath], _stop.Token)).Should().Be(0);

        TrustedPath.FindFault(FilePath).Should().Match(fault);
    }

    private Task RunAsync() => new ProgramRunner(FilePath, _folder, () => TimeSpan.Zero, _time, NullLogger.Instance).RunAsync(_stop.Token);

    private void Write(string keys)
    {
        File.WriteAllText(FilePath, """
            private_interface.net_interface_private = "eth0"
            public_interface = { net_interface_public = "eth0", failover = "arp" }
            load_balancer_quorum.addresses = [{ ip = "10.0.0.1", port = 9090 }]
            [[floating]]
            name = "front"
            addresses = ["192.0.2.9"]

            """ + keys);
        File.SetUnixFileMode(FilePath, UnixFileMode.UserRead | UnixFileMode.UserWrite);
    }

    private Task<string> ReloadAsync()
    {
        _holder.ReloadPrograms();
        return CheckAsync();
    }

    private async Task<string> CheckAsync(int seconds = 2)
    {
        _time.Advance(seconds * Second);
        await _checker.RunOnceAsync(CancellationToken.None);
        await _checker.Running;
        FloatingOffer offer = _holder.Offer(isReady: true, isStopping: false)["front"];
        return $"{offer.Suitability}: {offer.Detail}";
    }
}
