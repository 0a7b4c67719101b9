using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Node.Tests.Support;
using GaleLb.Rpc.V1;
using Grpc.Core;

namespace GaleLb.Node.Tests;

/// <content>Tests the settings that the node makes on its host for the services.</content>
public sealed partial class NodeAgentTests
{
    [Fact]
    public async Task RunAsync_L2Service_ItsAddressIsHeldBeforeTheFirstHeartbeat()
    {
        _first.Config.Services.Add(
            new ServiceConfig { Name = "dns", Protocol = "udp", TargetPort = 53, Forwarding = "l2", Addresses = { "203.0.113.10" } });
        await using Running node = Start(
            TestOptions.Create([_first.Port]) with { Forwarding = new NodeForwardingOptions { Mode = NodeForwardingMode.L2 } });

        await _first.NextAsync();

        _network.Addresses.Should().Equal((IPAddress.Parse("203.0.113.10"), "lo"));
    }

    /// <summary>
    /// An example is an IPv6 address on a host without IPv6. If the node stopped because of it, its other services would also become
    /// unavailable.
    /// </summary>
    [Fact]
    public async Task RunAsync_ServiceWhoseAddressTheHostRefuses_IsReportedAsNotServingAndTheOthersAre()
    {
        _network.Refused = IPAddress.Parse("203.0.113.20");
        foreach ((string name, string address) in (ReadOnlySpan<(string, string)>)[("dns", "203.0.113.10"), ("web", "203.0.113.20")])
        {
            _first.Config.Services.Add(
                new ServiceConfig { Name = name, Protocol = "udp", TargetPort = 53, Forwarding = "l2", Addresses = { address } });
        }

        _first.Config.Services.Add(
            new ServiceConfig
            {
                Name = "translated",
                Protocol = "udp",
                TargetPort = 54,
                Forwarding = "l4",
                Addresses = { "203.0.113.20" },
            });
        await using Running node = Start(
            TestOptions.Create([_first.Port]) with { Forwarding = new NodeForwardingOptions { Mode = NodeForwardingMode.L2 } });

        HeartbeatRequest first = await _first.NextAsync();

        first.Status.Should().Be(ServingStatus.Serving);
        first.NotServing.Should().Equal(["web"], "the other one at its address needs none here");
        _network.Addresses.Should().Equal((IPAddress.Parse("203.0.113.10"), "lo"));

        _network.Refused = null;

        await UntilAllIsServedAsync(node, first);
        _network.Addresses.Should().HaveCount(2, "it is tried again");
    }

    [Fact]
    public async Task RunAsync_UnpreparedHost_TellsEachReplicaAndKeepsServing()
    {
        ServiceConfig dns = new() { Name = "dns", Protocol = "udp", TargetPort = 53, Forwarding = "l2", Addresses = { "203.0.113.10" } };
        _first.Config.Services.Add(dns);
        _second.Config.Services.Add(dns);
        await using Running node = Start(_first, _second);
        using CancellationTokenSource patience = new(Watchdog);

        HeartbeatRequest last;
        while ((last = await _first.NextAsync()).Faults is null)
        {
            patience.Token.ThrowIfCancellationRequested();
            await node.AnsweredAsync((long)last.Sequence);
            _time.Advance(Second);
        }
        _first.End(new Status(StatusCode.Unavailable, "no leader"));

        last.Faults.Items.Should().ContainSingle().Which.Service.Should().Be("dns");
        (last.Status, last.NotServing.Count).Should().Be((ServingStatus.Serving, 0));
        (await _second.NextAsync()).Faults.Should().Be(last.Faults);
    }

    [Fact]
    public async Task RunAsync_HostThatCannotUnwrap_ServesAllButL3()
    {
        foreach ((string name, string forwarding) in (ReadOnlySpan<(string, string)>)[("dns", "l2"), ("ntp", "l4"), ("web", "l3")])
        {
            _first.Config.Services.Add(
                new ServiceConfig
                {
                    Name = name,
                    Protocol = "udp",
                    TargetPort = 53,
                    Forwarding = forwarding,
                    Addresses = { $"203.0.113.{(int)name[0]}" },
                });
        }

        await using Running node = Start(
            TestOptions.Create([_first.Port]) with { Forwarding = new NodeForwardingOptions { Mode = NodeForwardingMode.L3 } });

        HeartbeatRequest first = await _first.NextAsync();

        first.Status.Should().Be(ServingStatus.Serving);
        first.NotServing.Should().Equal("web");
        Lines().Should().ContainSingle(line => line.Contains("127.0.0.1 is on no interface; l3 services are reported as not serving"));

        (_network.Settings["net/ipv4/conf/all/rp_filter"], _network.Settings["net/ipv4/conf/eth0/rp_filter"]) = (0, 0);
        _tunnels.Interfaces[IPAddress.Loopback] = "eth0";

        await UntilAllIsServedAsync(node, first);
    }

    [Fact]
    public async Task RunAsync_ReplicaHasAHostName_ItsRouteCountsFromTheStart()
    {
        _first.Config.Services.Add(
            new ServiceConfig { Name = "web", Protocol = "udp", TargetPort = 53, Forwarding = "l3", Addresses = { "203.0.113.10" } });
        await using Running node = Start(TestOptions.Create() with
        {
            LoadBalancers = [new("localhost", (ushort)_first.Port)],
            Forwarding = new NodeForwardingOptions { Mode = NodeForwardingMode.L3 },
        });

        await _first.NextAsync();

        _tunnels.FirstReplicas.Should().Equal(IPAddress.Loopback);
    }

    /// <summary>This happens after <c>ifdown</c> and <c>ifup</c> of a VLAN, which are too fast for the stream to be interrupted.</summary>
    [Fact]
    public async Task RunAsync_InterfaceRecreatedUnderTheStream_UnwrapsThereAgain()
    {
        (_network.Settings["net/ipv4/conf/all/rp_filter"], _network.Settings["net/ipv4/conf/eth0/rp_filter"]) = (0, 0);
        _tunnels.Interfaces[IPAddress.Loopback] = "eth0";
        _first.Config.Services.Add(
            new ServiceConfig { Name = "web", Protocol = "udp", TargetPort = 53, Forwarding = "l3", Addresses = { "203.0.113.10" } });
        await using Running node = Start(
            TestOptions.Create([_first.Port]) with { Forwarding = new NodeForwardingOptions { Mode = NodeForwardingMode.L3 } });
        HeartbeatRequest last = await _first.NextAsync();
        _tunnels.Index++;

        for (; _tunnels.Attached < 2 && last.Sequence < 60; last = await _first.NextAsync())
        {
            await node.AnsweredAsync((long)last.Sequence);
            _time.Advance(Second);
        }

        _tunnels.Attached.Should().Be(2);
        last.Sequence.Should().BeGreaterThan(1, "it is the same stream");
    }

    [Fact]
    public async Task RunAsync_ServicesChange_TheirAddressesAreHeldWhileTheStreamGoesOn()
    {
        _first.Answer = h => new HeartbeatResponse
        {
            Sequence = h.Sequence,
            HeartbeatIntervalMs = 1000,
            ConfigVersion = _first.Config.ConfigVersion,
        };
        await using Running node = Start(
            TestOptions.Create([_first.Port]) with { Forwarding = new NodeForwardingOptions { Mode = NodeForwardingMode.L2 } });
        await _first.NextAsync();
        await node.AnsweredAsync(1);
        _network.Addresses.Should().BeEmpty();

        _first.Config = new GetConfigResponse(_first.Config)
        {
            ConfigVersion = 2,
            Services =
                { new ServiceConfig
                {
                    Name = "dns",
                    Protocol = "udp",
                    TargetPort = 53,
                    Forwarding = "l2",
                    Addresses = { "203.0.113.10" },
                } },
        };
        TaskCompletionSource adding = new();
        _network.Adding = adding.Task.Wait;
        for (ulong sequence = 2; sequence <= 3; sequence++)
        {
            _time.Advance(Second);
            (await _first.NextAsync()).Sequence.Should().Be(sequence, "it is the same stream");
            await node.AnsweredAsync((long)sequence);
        }

        adding.SetResult();
        await UntilAsync(() => _network.Addresses.Count > 0);
        _network.Addresses.Should().Equal((IPAddress.Parse("203.0.113.10"), "lo"));
        for (int answers = 4; answers <= 6; answers++)
        {
            _time.Advance(Second);
            await _first.NextAsync();
            await node.AnsweredAsync(answers);
        }

        _first.Calls.Should().Be(2, "nothing has changed since");
    }

    [Fact]
    public async Task RunAsync_StreamEndsWhileChangedServicesAreAskedFor_TheNextReplicaIsOpenedAtOnce()
    {
        await using Running node = Start(_first, _second);
        await _first.NextAsync();
        await node.AnsweredAsync(1);
        TaskCompletionSource asked = new(TaskCreationOptions.RunContinuationsAsynchronously), never = new();
        _first.Configuring = () =>
        {
            asked.SetResult();
            return never.Task;
        };
        _first.Answer = h => new HeartbeatResponse { Sequence = h.Sequence, HeartbeatIntervalMs = 1000, ConfigVersion = 2 };
        _time.Advance(Second);
        await asked.Task.WaitAsync(Watchdog);

        _first.End(new Status(StatusCode.Unavailable, "no leader"));

        await _second.NextAsync();
        Lines().Should().ContainMatch($"switching from 127.0.0.1:{_first.Port}: Unavailable: no leader").And.NotContainMatch(
            "*service list cannot be updated*");
    }
}
