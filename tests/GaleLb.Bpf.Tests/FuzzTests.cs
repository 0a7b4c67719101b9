using GaleLb.Bpf.Tests.Fuzz;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;

namespace GaleLb.Bpf.Tests;

/// <summary>Runs the fuzzer with a fixed seed, and tests that <see cref="PacketChecker"/> detects errors.</summary>
public abstract class FuzzTests(PacketRig rig)
{
    private const int Packets = 25_000;
    private const int Worlds = 12;

    [RootFact]
    public void Fuzzer_FixedPackets_BreakNoRule()
    {
        FuzzRunner runner = new(rig, new FuzzOptions { Packets = Packets, Seed = 20261122 });

        IReadOnlyList<string>? failure = runner.Run();

        failure.Should().BeNull(string.Join('\n', failure ?? []));
        runner.Packets.Should().Be(Packets);
        runner.Summary.Should().MatchRegex("[1-9][0-9]+ SYNs repeated");
    }

    [RootTheory]
    [InlineData(119)] // two equal datagrams to an L2 service
    [InlineData(300)] // with a PROXY protocol header, the first flow goes on after a second handshake was refused
    [InlineData(753)] // without source NAT, one port of a client at two services
    [InlineData(920)] // a later fragment follows a datagram that has left a node given up, but was too big for the next one
    [InlineData(20261138)] // with a PROXY protocol header, a second handshake at the same ports whose segments are both refused
    public void Fuzzer_RareSession_BreaksNoRule(int seed) =>
        new FuzzRunner(rig, new FuzzOptions { Packets = FuzzSession.PacketsMax, Seed = seed }).Run().Should().BeNull();

    /// <summary>Changes each byte of the result, because every error of a program would appear in some byte.</summary>
    [RootFact]
    public void Check_AnyByteOfAFrameThatLeavesChanged_SeesIt()
    {
        HashSet<FuzzOutcome> seen = [];
        for (int seed = 0; seed < Worlds; seed++)
        {
            FrameFactory make = new(new Random(seed));
            foreach (bool ipv4 in (bool[])[true, false])
            {
                foreach (ushort port in FuzzWorld.Ports)
                    SpoilEach(seed, make.NewTuple(ipv4, PacketBuilder.Udp, port), make, seen);
                SpoilEach(seed, make.Echo(ipv4, FuzzWorld.Vips[ipv4 ? 0 : 1]), seen);
            }
        }

        seen.Should().Contain([
            FuzzOutcome.ForwardedL4, FuzzOutcome.ForwardedL3, FuzzOutcome.ForwardedL2, FuzzOutcome.AnsweredEcho,
            FuzzOutcome.UnreachableSent]);
    }

    [RootFact]
    public void Check_AnswerOfAnEstablishedConnectionPassed_SeesIt()
    {
        int connections = 0;
        for (int seed = 0; seed < Worlds; seed++)
        {
            FuzzRun run = new(rig, seed);
            FrameFactory make = new(new Random(seed));
            FiveTuple client = make.NewTuple(true, PacketBuilder.Tcp, run.World.PortOf(ForwardingMode.L4, FuzzWorld.Vips[0]));
            if (!run.World.SourceNat
                || run.Feed(new FuzzInput(GaleObject.XdpPublic, make.Opening(client, PacketBuilder.Syn))) != FuzzOutcome.ForwardedL4)
            {
                continue;
            }

            Translation translation = run.Checker.Find(client)!.Value;
            FiveTuple answer = new(translation.Node, translation.NodePort, translation.Source, translation.SourcePort, PacketBuilder.Tcp);
            run.Feed(new FuzzInput(GaleObject.TcPrivate, make.Opening(answer, PacketBuilder.Syn | PacketBuilder.Ack)))
                .Should().Be(FuzzOutcome.ReturnedL4);
            run.Feed(new FuzzInput(GaleObject.XdpPublic, make.Transport(client))).Should().Be(FuzzOutcome.ForwardedL4);
            byte[] frame = make.Transport(answer);

            Action pass = () => run.Checker.CheckFrame(GaleObject.TcPrivate, verdict: 0, frame, frame, must: false);

            pass.Should().Throw<InvariantException>($"seed {seed}");
            connections++;
        }

        connections.Should().BePositive();
    }

    [RootFact]
    public void Check_CalledLateForASyn_LetsTheNextSynMove()
    {
        const uint LateMs = 600;
        FuzzRun run = new(rig, seed: 0);
        FrameFactory make = new(new Random(0));
        FiveTuple client = make.NewTuple(true, PacketBuilder.Tcp, run.World.PortOf(ForwardingMode.L4, FuzzWorld.Vips[0]));
        byte[] syn = make.Opening(client, PacketBuilder.Syn);
        long sentMs = run.Checker.NowMs;
        (uint verdict, byte[] after) = rig.Run(GaleObject.XdpPublic, syn);
        rig.Age(LateMs);
        run.Checker.Pass(LateMs);
        run.Checker.CheckFrame(GaleObject.XdpPublic, verdict, syn, after, must: true, sentMs: sentMs);
        Translation first = run.Checker.Find(client)!.Value;

        run.Feed(new FuzzInput(GaleObject.XdpPublic, syn)).Should().Be(FuzzOutcome.ForwardedL4);

        run.Checker.Find(client)!.Value.Node.Should().NotBe(first.Node);
    }

    /// <summary>Where gale-lb has not removed expired flows for half a minute, as here, packets that open flows do it.</summary>
    [RootFact]
    public void Connections_WithProxyProtocolWhilePacketsSweep_LeaveOtherFlowsAlone()
    {
        const int Flows = 100;
        const uint SweepOfPackets = 1;
        FuzzRun run = new(rig, seed: 0);
        FrameFactory make = new(new Random(0));
        ushort port = run.World.PortOf(ForwardingMode.L4, FuzzWorld.Vips[0]);
        FiveTuple[] datagrams = [.. Enumerable.Range(0, Flows).Select(_ => make.NewTuple(true, PacketBuilder.Udp, port))];
        foreach (FiveTuple client in datagrams)
            Must(GaleObject.XdpPublic, make.Transport(client));
        rig.Map("sweep").Update(SweepOfPackets, default(GaleSweep)); // They begin again.

        for (int n = 0; n < Flows; n++)
        {
            FiveTuple client = make.NewTuple(true, PacketBuilder.Tcp, port);
            Must(GaleObject.XdpPublic, make.Opening(client, PacketBuilder.Syn));
            Translation translation = run.Checker.Find(client)!.Value;
            FiveTuple answer = new(translation.Node, translation.NodePort, translation.Source, translation.SourcePort, PacketBuilder.Tcp);
            Must(GaleObject.TcPrivate, make.Opening(answer, PacketBuilder.Syn | PacketBuilder.Ack));
            Must(GaleObject.XdpPublic, make.Transport(client));
        }

        foreach (FiveTuple client in datagrams)
            Must(GaleObject.XdpPublic, make.Transport(client));

        void Must(string program, byte[] frame) => run.Feed(new FuzzInput(program, frame, Must: true));
    }

    /// <summary>The nodes of services with proxy_protocol get other segments than those that clients send.</summary>
    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Check_AnyByteOfASegmentWithProxyProtocolChanged_SeesIt(bool ipv4)
    {
        int connections = 0;
        for (int seed = 0; seed < Worlds; seed += 2)
        {
            FuzzRun run = new(rig, seed);
            FrameFactory make = new(new Random(seed));
            FiveTuple client = make.NewTuple(ipv4, PacketBuilder.Tcp, run.World.PortOf(ForwardingMode.L4, FuzzWorld.Vips[ipv4 ? 0 : 1]));
            run.World.Service(client.Destination, client.DestinationPort, PacketBuilder.Tcp)!.Proxy.Should().BeTrue();
            List<(string Program, byte[] Frame, byte[] After)> steps = [];
            if (Step(GaleObject.XdpPublic, make.Opening(client, PacketBuilder.Syn)) != FuzzOutcome.ForwardedL4)
                continue;
            Translation translation = run.Checker.Find(client)!.Value;
            FiveTuple answer = new(translation.Node, translation.NodePort, translation.Source, translation.SourcePort, PacketBuilder.Tcp);
            Step(GaleObject.TcPrivate, make.Segment(answer, PacketBuilder.Syn | PacketBuilder.Ack, 8, 1, hasData: false))
                .Should().Be(FuzzOutcome.ReturnedL4);
            byte[] request = make.Segment(client, PacketBuilder.Ack, 1, 9, hasData: true);
            for (int n = 0; n < 2; n++)
                Step(GaleObject.XdpPublic, request).Should().Be(FuzzOutcome.ForwardedL4);
            Step(GaleObject.TcPrivate, make.Transport(answer)).Should().Be(FuzzOutcome.ReturnedL4);
            connections++;

            for (int step = 0; step < steps.Count; step++)
            {
                (string program, byte[] frame, byte[] after) = steps[step];
                for (int at = 0; at < after.Length; at++)
                {
                    byte[] spoiled = [.. after];
                    spoiled[at] ^= 0x10;
                    // It first gets the real result too, so that values that a program may choose freely are fixed.
                    PacketChecker checker = new(run.World);
                    foreach ((string before, byte[] came, byte[] left) in steps[..(step + 1)])
                        checker.CheckFrame(before, RedirectBy(before), came, left, must: true);
                    Action act = () => checker.CheckFrame(program, RedirectBy(program), frame, spoiled, must: false);
                    ShouldBreakARule(act, $"byte {at} of {Convert.ToHexStringLower(after)}, step {step} of seed {seed}");
                }
            }

            FuzzOutcome Step(string program, byte[] frame)
            {
                FuzzOutcome outcome = run.Feed(new FuzzInput(program, frame));
                steps.Add((program, frame, run.After));
                return outcome;
            }
        }

        connections.Should().BePositive();

        static uint RedirectBy(string program) => program == GaleObject.TcPrivate ? 7u : 4u;
    }

    [Fact]
    public void Options_Given_AreRead() =>
        FuzzOptions.Parse(["--seed", "7", "--packets", "10"]).Should().Be(new FuzzOptions { Seed = 7, Packets = 10 });

    [Theory]
    [InlineData("--packets 0", "--packets 0: a number from 1*")]
    [InlineData("--seed", "--seed needs a value.")]
    [InlineData("--speed 1", "Unknown argument --speed.")]
    public void Options_Wrong_AreRefused(string arguments, string message)
    {
        Action parse = () => FuzzOptions.Parse(arguments.Split(' '));
        parse.Should().Throw<FormatException>().WithMessage(message);
    }

    /// <summary>Should().Throw is too slow for every byte of thousands of frames.</summary>
    private static void ShouldBreakARule(Action check, string what) => Assert.True(Record.Exception(check) is InvariantException, what);

    private void SpoilEach(int seed, FiveTuple tuple, FrameFactory make, HashSet<FuzzOutcome> seen) =>
        SpoilEach(seed, make.Transport(tuple), seen);

    private void SpoilEach(int seed, byte[] frame, HashSet<FuzzOutcome> seen)
    {
        FuzzInput input = new(GaleObject.XdpPublic, frame);
        FuzzRun run = new(rig, seed);
        FuzzOutcome outcome = run.Feed(input);
        seen.Add(outcome);
        byte[] after = run.After;
        uint verdict = outcome is FuzzOutcome.Passed ? 2u : outcome is FuzzOutcome.Dropped ? 1u : 4u;
        if (outcome == FuzzOutcome.Dropped)
            return;
        for (int at = 0; at < after.Length; at++)
        {
            byte[] spoiled = [.. after];
            spoiled[at] ^= 0x10;
            // A new checker for each byte. It first gets the real result, so that even values that a program may choose freely are fixed.
            PacketChecker checker = new(run.World);
            checker.CheckFrame(input.Program, verdict, frame, after, must: false);
            Action act = () => checker.CheckFrame(input.Program, verdict, frame, spoiled, must: false);
            ShouldBreakARule(act, $"byte {at} of {Convert.ToHexStringLower(after)} ({outcome}) changed, seed {seed}");
        }
    }
}

public sealed class FuzzTestsInXdp(PacketRig rig) : FuzzTests(rig), IClassFixture<PacketRig>;

public sealed class FuzzTestsInTc(TcPacketRig rig) : FuzzTests(rig), IClassFixture<TcPacketRig>;
