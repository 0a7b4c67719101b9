using System.Net;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Paths;
using GaleLb.Rpc.V1;
using GaleLb.State.Nodes;
using GaleLb.State.Rules;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Nodes.Heartbeats;

/// <summary>The gRPC service for nodes. It receives heartbeats and answers each of them.</summary>
internal sealed class NodeService(
    StateStore store, HeartbeatRegistry registry, LocalNodes localNodes, NodeDeparture departure, LeaderContact contact,
    EarlierNodeWarnings earlier, NodeAccess access, SecondAddresses seconds, RefusedNodes refused) : Rpc.V1.NodeService.NodeServiceBase
{
    private readonly NodeConfig _config = new(store, () => seconds.Allowed);
    private readonly ReportedFaults _faults = new(store);

    public IEnumerable<Finding> Findings => earlier.Findings.Concat(_faults.Findings);

    /// <summary>What the nodes with a stream to this replica report about their hosts. Thread-safe.</summary>
    public IEnumerable<NodeFault> Faults => _faults.Current;

    /// <summary>Returns the settings for nodes. Fails with UNAVAILABLE while this replica has no leader or no cluster.</summary>
    public override Task<GetConfigResponse> GetConfig(GetConfigRequest request, ServerCallContext context)
    {
        if (contact.Lost.IsCancellationRequested || !store.State.IsBootstrapped)
            throw NoLeader();
        return Task.FromResult(_config.Current);
    }

    /// <summary>Answers each heartbeat of one node's stream. Ends with UNAVAILABLE when this replica cannot serve nodes any more.</summary>
    public override async Task Heartbeat(
        IAsyncStreamReader<HeartbeatRequest> requests, IServerStreamWriter<HeartbeatResponse> responses, ServerCallContext context)
    {
        using CancellationTokenSource ended = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, contact.Lost);
        IPAddress source = CallerAddress.Normalize(context.GetHttpContext().Connection.RemoteIpAddress)!;
        string? name = null;
        GetConfigResponse? config = null;
        using ReportedFaults.Reporter faults = _faults.Open();
        using EarlierNodeWarnings.Reporter release = earlier.Open();
        SecondAddressFilter filter = new(seconds);
        try
        {
            await foreach (HeartbeatRequest request in requests.ReadAllAsync(ended.Token))
            {
                Heartbeat heard = Hear(request, source, filter, ref name);
                HeartbeatResponse answer = registry.Answer(heard, request.Sequence);
                if (answer.State == Rpc.V1.NodeState.Refused)
                    ReportRefusal(heard, answer.Reason);
                faults.Take(request, answer);
                if (_config.Current is var current && !ReferenceEquals(current, config))
                    release.Take(request, config = current);
                answer.ConfigVersion = current.ConfigVersion;
                departure.Complete(answer, heard);
                filter.Complete(answer, heard, store.State);
                // A write that is cancelled resets the stream, and its status is lost.
                ended.Token.ThrowIfCancellationRequested();
                await responses.WriteAsync(answer, ended.Token);
            }
        }
        catch (OperationCanceledException)
        {
            throw context.CancellationToken.IsCancellationRequested ? Unavailable("this replica is stopping") : NoLeader();
        }
    }

    private static RpcException NoLeader() => Unavailable("this replica has no contact with the leader; use another replica");

    private static RpcException Unavailable(string reason) => new(new Status(StatusCode.Unavailable, reason));

    /// <summary>Validates a request and gives it to the registry. A refusal is recorded for the findings, and ends the stream.</summary>
    private Heartbeat Hear(HeartbeatRequest request, IPAddress source, SecondAddressFilter filter, ref string? name)
    {
        try
        {
            Heartbeat heard = filter.Filter(Validate(request, source, ref name), request.SecondIsAutomatic, store.State);
            registry.Hear(heard);
            return heard;
        }
        catch (RpcException error)
        {
            refused.Add(new NodeRefusal(FindingCode.NodeRefused, source, error.Status.Detail) { Node = name ?? "" });
            throw;
        }
    }

    private void ReportRefusal(Heartbeat heard, string cause) => refused.Add(new(FindingCode.NodeRefused, heard.Description.Address, cause)
    {
        Node = heard.Node,
        Instance = heard.Description.Instance,
        // A successor waits until its predecessor has been silent for checks_timeout. An election can start that time again.
        Grace = TimeSpan.FromMilliseconds(2.0 * store.State.NodeHealth.ChecksTimeoutMs),
        Interval = TimeSpan.FromMilliseconds(store.State.NodeHealth.HeartbeatIntervalMs),
    });

    /// <summary>Converts a request to a heartbeat, or throws INVALID_ARGUMENT with the first wrong field.</summary>
    private Heartbeat Validate(HeartbeatRequest request, IPAddress source, ref string? name)
    {
        (string Field, string Message)? fault = HeartbeatMessages.Read(request, source, store.State, out Heartbeat? heartbeat);
        if (fault is not { Field: "node" } && (name ??= request.Node) != request.Node)
            throw Invalid("node", $"this stream belongs to node {name}; each node needs its own stream");
        if (fault is { } wrong)
            throw Invalid(wrong.Field, wrong.Message);
        if (request.Instance == 0)
            throw Invalid("instance", "a random number drawn when the process starts is expected, not 0");
        NodeDescription description = heartbeat!.Description;
        if (description.Address.IsIPv6LinkLocal)
        {
            throw Invalid(
                "address", $"{description.Address} is a link-local address, which is not unique; expected another address of the node");
        }

        if (localNodes.FindObstacle(store.State, request.Node, description) is { } obstacle)
            throw Invalid("address", obstacle);
        if (AdmissionRules.FindObstacle(store.State, request.Node, description) is { } closed)
            throw Invalid("services", closed);
        string warning = Admit(request.Node, description.Address, source);
        return heartbeat with
        {
            Detail = HeartbeatMessages.Cut(request.Detail.Length > 0 ? request.Detail : warning),
            // Only here are unknown services left out. The leader takes the list of a follower as it is.
            PassedTrials = heartbeat.PassedTrials is { } passed ? [.. passed.Where(store.State.Services.ContainsKey).Distinct()] : null,
        };
    }

    /// <summary>
    /// Refuses an address outside the allowed networks, unless the node is registered there: another replica or an earlier release has then
    /// admitted it. Returns the warning about such a node; empty for none.
    /// </summary>
    private string Admit(string node, IPAddress address, IPAddress source)
    {
        // The access to the port has covered the source.
        if (address.Equals(source) || access.Allows(address))
            return "";
        if (!address.Equals(store.State.FindNode(node)?.Place?.Address))
            throw Invalid("address", access.Refusal(address));
        // This replica may be a witness without that IP version.
        bool lacksVersion = access.FollowsInterface && access.Allowed!.All(net => net.BaseAddress.AddressFamily != address.AddressFamily);
        return lacksVersion ? "" : $"warning: the node could not register again: {access.Refusal(address)}";
    }

    private static RpcException Invalid(string field, string message) =>
        new(new Status(StatusCode.InvalidArgument, $"heartbeat: {field}: {message}"));
}
