using System.Net;
using System.Threading.Channels;
using GaleLb.Configuration;
using GaleLb.Configuration.Options;
using GaleLb.Node.Checks;
using GaleLb.Node.Faults;
using GaleLb.Node.Forwarding;
using GaleLb.Node.Heartbeats;
using GaleLb.Node.Hosting;
using GaleLb.Node.Load;
using GaleLb.Node.SecondAddress;
using GaleLb.Rpc;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.V1;
using Grpc.Core;

namespace GaleLb.Node;

/// <summary>Keeps a heartbeat stream to one of the configured replicas, and switches to the next replica if it fails.</summary>
internal sealed class NodeAgent(
    NodeOptions options,
    NodeIdentity identity,
    PortFallback replicas,
    ReplicaCredentials credentials,
    HostSetup host,
    Random random,
    TimeProvider time,
    NodeLog log)
{
    /// <summary>How long a stopping node waits until all replicas have removed it from their tables.</summary>
    public static readonly TimeSpan LeaveTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How often to retry a failed host setup, and to check that the decapsulation program is still attached. A recreated interface has
    /// lost the program.
    /// </summary>
    public static readonly TimeSpan SetUpInterval = TimeSpan.FromSeconds(10);

    private readonly Lock _reporting = new();
    private readonly KnownServices _known = new();
    private readonly ReplicaSelector _selector = new(replicas.ListedCount, random, replicas.Addresses.Length - replicas.ListedCount);
    private readonly Dictionary<LoadBalancerAddress, string> _failures = [];
    private volatile Channel<NodeEvent> _events = Channel.CreateUnbounded<NodeEvent>();
    private volatile bool _isLeaving;
    private volatile string[] _unheld = [];
    private ServiceReport? _report;
    private NodeState _state;
    private string _reason = "";
    private string _elsewhere = "";
    private bool _hasToldListFailed;
    private readonly LoadMeter _load = new(
        options.Load.CountsConnections ? new ConnectionLoad() : new NodeLoad(options.Load), time, log.Write);
    private long _answers;

    /// <summary>That of the configuration for which the checks have a result.</summary>
    private ulong _checksIndex;

    /// <summary>That of the configuration whose checks run.</summary>
    private ulong _runningIndex;

    /// <summary>Shows whether the heartbeat loop is running.</summary>
    public LoopProgress Progress { get; } = new(time);

    public NodeStart NodeStart { get; } = new();

    /// <summary>The number of responses on all streams so far.</summary>
    public long Answers => Interlocked.Read(ref _answers);

    /// <summary>
    /// Runs until <paramref name="stop"/> is cancelled, then reports that the node is leaving. Returns whether the replicas have confirmed
    /// that none forwards to this node any more.
    /// </summary>
    public async Task<bool> RunAsync(CancellationToken stop)
    {
        using CancellationTokenSource giveUp = new();
        await using ITimer giveUpTimer = time.CreateTimer(_ => giveUp.Cancel(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        await using CancellationTokenRegistration leaving = stop.Register(() =>
        {
            _isLeaving = true;
            giveUpTimer.Change(LeaveTimeout, Timeout.InfiniteTimeSpan);
            _events.Writer.TryWrite(new NodeEvent.Leave());
        });
        await using SecondAddressMonitor second = new(new(options, time, log.Write, log.Warn), options.HealthCheck.Interval, time);
        await using NodeChecks checks = new(options, time, TakeReport, log.Write) { BeforeReturn = second.CatchUpAsync };
        await using TrialChecks trials = new(options, time, log.Write);
        await using FaultMonitor faults = new(options, host, time, log.Write, log.Warn) { ReadCheckFaults = () => checks.Faults };
        Caller caller = new(identity.Name, options.Node.Ip, () => credentials.Read(time));
        ReplicaConnector connector = new(replicas, _selector, caller, time, Progress, TakeFailure, WarnOfFailedList);
        try
        {
            while (true)
            {
                using ReplicaConnection? connection = await connector.ConnectAsync(stop, giveUp.Token);
                if (connection is null)
                    return false;
                if (await ServeAsync(connection, connector.Turn * 2, checks, trials, second, faults, giveUp.Token))
                    return true;
            }
        }
        catch (Exception e) when (giveUp.IsCancellationRequested && (e is OperationCanceledException or RpcException))
        {
            return false;
        }
    }

    private void WarnOfFailedList()
    {
        if (!_hasToldListFailed)
            log.Warn($"no replica is usable; retrying at least every {DurationText.Format(_selector.BackoffMax)}");
        _hasToldListFailed = true;
    }

    /// <summary>Uses one replica until the end of the stream. Returns true if it has confirmed that this node has left.</summary>
    private async Task<bool> ServeAsync(
        ReplicaConnection connection, TimeSpan configTimeout, NodeChecks checks, TrialChecks trials, SecondAddressMonitor second,
        FaultMonitor faults, CancellationToken giveUp)
    {
        (LoadBalancerAddress replica, RpcChannel channel) = (connection.Replica, connection.Channel);
        try
        {
            GetConfigResponse config = await connection.FirstConfig;
            TimeSpan interval = HeartbeatSession.IntervalOf(config.HeartbeatIntervalMs);
            IPAddress own = options.Node.Ip ?? channel.LocalEndPoint!.Address;
            Progress.Expect(options.HealthCheck.Timeout);
            host.AddReplica(channel.RemoteAddress!);
            // Configure the host first, because the check may use the service addresses, and replicas may route packets here afterwards.
            TakeServices(own, config);
            Channel<NodeEvent> events = Channel.CreateUnbounded<NodeEvent>();
            ServiceReport report = await CheckAsync(checks, trials, second, config, own, events, giveUp);
            using AsyncDuplexStreamingCall<HeartbeatRequest, HeartbeatResponse> call = connection.OpenHeartbeats(giveUp);
            HeartbeatSession session = new(interval, report, _isLeaving);
            TaskCompletionSource outdated = new(TaskCreationOptions.RunContinuationsAsynchronously);
            ulong newest = config.ConfigVersion;
            HeartbeatStream stream = new(call, session, events, time, Progress, Form, response =>
            {
                TakeAnswer(replica, config, session, response);
                newest = response.ConfigVersion;
                if (newest != config.ConfigVersion)
                    outdated.TrySetResult();
            });
            using CancellationTokenSource ended = CancellationTokenSource.CreateLinkedTokenSource(giveUp);
            Task<StreamEnd> running = RunAsync();
            while (await Task.WhenAny(running, outdated.Task, AnotherAttempt()) != running)
            {
                bool isAnotherAttempt = !outdated.Task.IsCompleted;
                outdated = new(TaskCreationOptions.RunContinuationsAsynchronously);
                // Responses that arrived during the last change have named the same version.
                if (isAnotherAttempt || newest != config.ConfigVersion)
                    await FollowAsync();
            }
            StreamEnd end = await running;
            if (end.Session == SessionEnd.Left)
                return true;
            string cause = end.Session == SessionEnd.Silent
                ? $"{HeartbeatSession.MissedMax} heartbeats without an answer"
                : EndWords(end.Status);
            if (session.Answers > 0)
                log.Write($"switching from {replica}: {cause}");
            else
                TakeFailure(replica, $"{replica}: {cause}");

            HeartbeatRequest Form(Beat beat)
            {
                HeartbeatRequest request = identity.Form(
                    beat, _load.Read(), faults.Take(isNewStream: beat.Sequence == 1), trials.Read(), second.Latest);
                // A service for which the host is not configured must not keep its verdict.
                request.Logins.AddRange(checks.LoginsFor(beat.Report).ExceptBy(_unheld, one => one.Service).Select(LoginMessages.Write));
                return request;
            }

            async Task<StreamEnd> RunAsync()
            {
                try
                {
                    return await stream.RunAsync(giveUp);
                }
                finally
                {
                    await ended.CancelAsync();
                }
            }

            Task AnotherAttempt() =>
                _unheld.Length == 0 && options.Forwarding.Mode != NodeForwardingMode.L3
                    ? running
                    : Task.Delay(SetUpInterval, time, CancellationToken.None);

            // Runs while the stream is open, and no longer, so that switching to the next replica is not delayed. After a failure, the next
            // heartbeat response triggers another attempt.
            async Task FollowAsync()
            {
                try
                {
                    GetConfigResponse next = await connection.AskConfigAsync(configTimeout, ended.Token);
                    TakeServices(own, next);
                    await CheckAsync(checks, trials, second, next, own, events, ended.Token);
                    config = next;
                }
                catch (Exception e) when (ended.IsCancellationRequested && e is OperationCanceledException or RpcException)
                {
                    // The status of the stream already contains the reason.
                }
                catch (Exception e) when (e is RpcException or InvalidDataException)
                {
                    TakeFailure(
                        replica,
                        $"{replica}: the service list cannot be updated: {(e is RpcException call ? call.Status.Describe() : e.Message)}");
                }
            }
        }
        catch (Exception e) when (e is InvalidDataException || (e is RpcException && !giveUp.IsCancellationRequested))
        {
            TakeFailure(replica, e);
        }
        return false;
    }

    /// <summary>Starts the checks of a configuration, and returns the first report for it. All reports go to a stream's events.</summary>
    private async Task<ServiceReport> CheckAsync(
        NodeChecks checks, TrialChecks trials, SecondAddressMonitor second, GetConfigResponse config, IPAddress own,
        Channel<NodeEvent> events, CancellationToken cancellation)
    {
        await Task.WhenAll(
            checks.UseAsync(config.Services, own, cancellation), trials.UseAsync(config.Trials, own, cancellation),
            second.UseAsync(config, own, cancellation));
        lock (_reporting)
        {
            // Results that have arrived meanwhile name the former index. They must not reach a new stream, nor be the last of an old one.
            (_events, _runningIndex) = (events, config.ChecksIndex);
            return Queue(checks.Latest);
        }
    }

    private ServiceReport Queue(ServiceReport report)
    {
        // The former index makes a pending change wait for the missing results.
        if (report.Awaited.IsEmpty)
            _checksIndex = _runningIndex;
        report = WithUnheld(report) with { ChecksIndex = _checksIndex };
        _events.Writer.TryWrite(new NodeEvent.Reported(report));
        return report;
    }

    /// <summary>Adds services to the report for which this host is not configured, so that they are not routed to this node.</summary>
    private ServiceReport WithUnheld(ServiceReport report) => _unheld.Length == 0 || report.Status != ServingStatus.Serving
        ? report
        : report with
        {
            NotServing = [.. report.NotServing.Union(_unheld, StringComparer.Ordinal)],
            Detail = string.Join(
                "; ",
                new[] { report.Detail, $"this host cannot be configured for {string.Join(", ", _unheld)}" }.Where(
                    text => text.Length > 0)),
        };

    private void TakeServices(IPAddress own, GetConfigResponse config)
    {
        _unheld = [.. host.Hold(own, _known.Take(config)).Distinct()];
        LogIgnoredPorts(config.Services);
        _load.Ports = CheckPlan.LoadPorts(options, config.Services);
    }

    /// <summary>Logs for which services the <c>service_port</c> of this node is ignored, once for each change.</summary>
    private void LogIgnoredPorts(IReadOnlyCollection<ServiceConfig> services)
    {
        string elsewhere = string.Join(", ", CheckPlan.Mine(options, services)
            .Where(service => CheckPlan.IsElsewhere(options.Node, service)).Select(service => $"{service.Name} ({service.TargetPort})"));
        if (elsewhere.Length > 0 && elsewhere != _elsewhere)
            log.Write($"service_port {options.Node.ServicePort} is ignored for services that set target_port: {elsewhere}");
        _elsewhere = elsewhere;
    }

    private void TakeReport(ServiceReport report)
    {
        log.Checked(_report, report);
        _report = report;
        NodeStart.Take(report);
        lock (_reporting)
            Queue(report);
    }

    private void TakeAnswer(LoadBalancerAddress replica, GetConfigResponse config, HeartbeatSession session, HeartbeatResponse response)
    {
        if (session.Answers == 1)
        {
            log.Write(
                $"connected to {replica}{(config.ClusterId.Length > 0 ? $", cluster {config.ClusterId}" : "")}, a heartbeat every "
                + $"{DurationText.Format(session.Interval)}");
        }

        if (session.Answers == ReplicaSelector.AnswersToTrust)
        {
            _selector.Succeed();
            _failures.Clear();
            _hasToldListFailed = false;
        }
        if (response.State != _state || response.Reason != _reason)
            log.StateChanged(_state, response);
        _state = response.State;
        _reason = response.Reason;
        NodeStart.Take(response);
        Interlocked.Increment(ref _answers);
    }

    private void TakeFailure(LoadBalancerAddress replica, Exception failure)
    {
        bool hasCredentials = options.Security is not { CaFile: null, NodeTokenFile: null };
        TakeFailure(replica, failure is RpcException call ? ReplicaFailure.Describe(replica, call, hasCredentials) : failure.Message);
    }

    // Logs a failure, but not the same one repeatedly.
    private void TakeFailure(LoadBalancerAddress replica, string message)
    {
        if (_failures.TryGetValue(replica, out string? last) && last == message)
            return;
        _failures[replica] = message;
        log.Write(message);
    }

    private static string EndWords(Status status) =>
        status.StatusCode == StatusCode.OK ? "the replica closed the stream" : status.Describe();
}
