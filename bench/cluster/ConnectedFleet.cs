using System.Net;
using System.Threading.Channels;
using GaleLb.Configuration.Options;
using GaleLb.Node.Heartbeats;
using GaleLb.Rpc.V1;
using Grpc.Core;

namespace GaleLb.Bench.Cluster;

/// <summary>
/// Simulates nodes that each have their own address and connection. They connect, send heartbeats and leave a replica by the code of
/// gale-node.
/// </summary>
internal sealed class ConnectedFleet : IAsyncDisposable
{
    private static readonly TimeProvider Time = TimeProvider.System;
    private static readonly TimeSpan StartInterval = TimeSpan.FromMilliseconds(10);

    private readonly CancellationTokenSource _stop = new();
    private readonly LoadBalancerAddress[] _replicas;
    private readonly NodeCredentials _credentials;
    private readonly string?[] _servedBy;
    private readonly Task[] _running;

    /// <param name="replicas">Those that the nodes know.</param>
    public ConnectedFleet(int count, IEnumerable<int> replicas, NodeCredentials credentials)
    {
        _replicas = [.. replicas.Select(replica => new LoadBalancerAddress($"{Site.Address(replica)}", LoadBalancerAddress.DefaultPort))];
        _credentials = credentials;
        _servedBy = new string?[count];
        _running = [.. Enumerable.Range(0, count).Select(RunAsync)];
    }

    /// <summary>Returns the number of nodes with an open stream that this replica has answered.</summary>
    public int ServedBy(int replica) => _servedBy.AsSpan().Count($"{Site.Address(replica)}");

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_running);
        _stop.Dispose();
    }

    private async Task RunAsync(int node)
    {
        ReplicaSelector selector = new(_replicas.Length, new Random(node));
        LoopProgress progress = new(Time);
        Caller caller = new(
            Fleet.NameOf(node), IPAddress.Parse(CheckedServers.AddressOf(node)), () => (_credentials.Tls, _credentials.Headers));
        ReplicaConnector connector = new(
            new PortFallback(_replicas, Console.Error.WriteLine), selector, caller, CaughtUpTime.Instance, progress, failed: (_, _) => { },
            pausing: () => { });
        try
        {
            await Task.Delay(node * StartInterval, CaughtUpTime.Instance, _stop.Token);
            while (await connector.ConnectAsync(_stop.Token, _stop.Token) is { } connection)
            {
                using (connection)
                    await BeatAsync(node, connection, selector, progress);
                _servedBy[node] = null;
                // Hundreds of handshakes at once would hold up the heartbeats of the other nodes.
                await Task.Delay(TimeSpan.FromMilliseconds(1), CaughtUpTime.Instance, _stop.Token);
            }
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The fleet has stopped.
        }
    }

    private async Task BeatAsync(int node, ReplicaConnection connection, ReplicaSelector selector, LoopProgress progress)
    {
        TimeSpan interval = HeartbeatSession.IntervalOf((await connection.FirstConfig).HeartbeatIntervalMs);
        HeartbeatSession session = new(interval, ServiceReport.Serving, isLeaving: false);
        using AsyncDuplexStreamingCall<HeartbeatRequest, HeartbeatResponse> call = connection.OpenHeartbeats(_stop.Token);
        await new HeartbeatStream(call, session, Channel.CreateUnbounded<NodeEvent>(), Time, progress, Form, Take).RunAsync(_stop.Token);

        HeartbeatRequest Form(Beat beat) => new()
        {
            Node = Fleet.NameOf(node),
            Instance = 1,
            Port = CheckedServers.HttpPort,
            Sequence = beat.Sequence,
            Status = beat.Status,
        };

        void Take(HeartbeatResponse response)
        {
            _servedBy[node] = connection.Replica.Host;
            if (session.Answers == ReplicaSelector.AnswersToTrust)
                selector.Succeed();
        }
    }
}
