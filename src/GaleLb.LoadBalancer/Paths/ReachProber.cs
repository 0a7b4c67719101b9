using System.Net;
using GaleLb.DataPlane.Probes;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.State;
using GaleLb.State.Forwarding;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>Sends the quick probes by which replicas compare whether they reach any nodes. Thread-safe.</summary>
/// <param name="connect">As <see cref="PathProber.ConnectAsync(IPEndPoint, Task, CancellationToken)"/>.</param>
internal sealed class ReachProber(
    ITableSource tables, IStateSource store, PathProber prober, Func<IPEndPoint, Task, CancellationToken, Task<ProbeAnswer>> connect,
    TimeProvider time)
{
    /// <summary>The time for the answer to one SYN.</summary>
    public static readonly TimeSpan Wait = TimeSpan.FromMilliseconds(130);

    private const int ServicesMax = 64, NodesMax = 4;

    private readonly Lock _gate = new();
    private readonly PathSamples _samples = new();

    /// <summary>
    /// Returns the services that allow probes, and first those with a silent node. None if the silent nodes would get no probe, as when
    /// they are known to have failed.
    /// </summary>
    public string[] ChooseServices(IReadOnlySet<string> silent)
    {
        ILookup<bool, string> hasSilent = Sample(store.State, tables.View.Table)
            .ToLookup(service => service.Value.Any(path => silent.Contains(path.Node)), service => service.Key);
        return hasSilent.Contains(true) ? [.. hasSilent[true].Concat(hasSilent[false]).Take(ServicesMax)] : [];
    }

    /// <summary>Returns the services of which every probed node answers its first SYN. Overloaded nodes answer only some.</summary>
    public async Task<string[]> FindServedAsync(IEnumerable<string> services, CancellationToken stop)
    {
        Target[] targets = TargetsOf(services.Take(ServicesMax));
        Task timeout = Task.Delay(Wait, time, stop);
        IPEndPoint[] endpoints = [.. targets.Select(target => target.Endpoint).Distinct()];
        ProbeAnswer[] found = await Task.WhenAll(endpoints.Select(endpoint => connect(endpoint, timeout, stop)));
        Dictionary<IPEndPoint, ProbeAnswer> answers = endpoints.Zip(found).ToDictionary();
        return [.. targets.GroupBy(target => target.Service.Name, StringComparer.Ordinal).Where(s => s.All(Passes)).Select(s => s.Key)];

        bool Passes(Target target) => PathPolicy.Passes(answers[target.Endpoint], PathPolicy.MayRefuseAtNode(target.Service));
    }

    /// <summary>
    /// Sends three SYNs in turn, and returns whether any node has answered, even with a refusal. Each wait begins after its SYNs have left,
    /// and all sockets stay open until the end, so a delay of this process hides no answer.
    /// </summary>
    /// <param name="meanwhile">Runs if the first SYNs have got no answer. The last ones follow when it has ended.</param>
    public async Task<bool> IsAnsweredAsync(string[] services, Func<Task> meanwhile, CancellationToken stop)
    {
        Target[] all = TargetsOf(services), first = TargetsOf(services.Take(1));
        TaskCompletionSource answered = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
        List<Task> connections = [];
        // A firewall may admit only what looks like a client.
        Task<ProbeResult>[] likeClients =
            [.. first.SelectMany(target => prober.ClientProbesOf(target.Service, target.Direct)).Select(prober.SendAsync)];
        try
        {
            // Mostly, the first service shows that nothing is wrong.
            if (!await SendAsync(first, beside: null) && !await SendAsync(all, meanwhile))
                await SendAsync(all, beside: null);
        }
        finally
        {
            ended.SetResult();
        }

        await Task.WhenAll(connections);
        return await HasAnswerAsync();

        async Task<bool> SendAsync(Target[] targets, Func<Task>? beside)
        {
            connections.AddRange(targets.Select(target => target.Endpoint).Distinct().Select(ConnectAsync));
            await Task.WhenAll(Task.WhenAny(answered.Task, Task.Delay(Wait, time, stop)), beside?.Invoke() ?? Task.CompletedTask);
            stop.ThrowIfCancellationRequested();
            return await HasAnswerAsync();
        }

        async Task ConnectAsync(IPEndPoint endpoint)
        {
            if (await connect(endpoint, ended.Task, stop) != ProbeAnswer.Silent)
                answered.TrySetResult();
        }

        async Task<bool> HasAnswerAsync() =>
            answered.Task.IsCompleted || (await Task.WhenAll(likeClients.Where(probe => probe.IsCompleted))).Any(one => one.IsAnswered);
    }

    private Target[] TargetsOf(IEnumerable<string> services)
    {
        (ClusterState state, ForwardingTable table) = (store.State, tables.View.Table);
        Dictionary<string, ClientPath[]> samples = Sample(state, table);
        ILookup<string, ServiceRow> rows = table.Services.ToLookup(row => row.Name, StringComparer.Ordinal);
        return
        [
            .. from service in services
               from path in samples.GetValueOrDefault(service, []).Take(NodesMax)
               from row in rows[service].Where(one => path.Address?.Equals(one.Address) != false).Take(1)
               select new Target(row, PathProber.DirectProbeOf(row, path.NodeIn(state))),
        ];
    }

    private Dictionary<string, ClientPath[]> Sample(ClusterState state, ForwardingTable table)
    {
        lock (_gate)
            return _samples.Of(state, table);
    }

    private readonly record struct Target(ServiceRow Service, NodeProbe Direct)
    {
        public IPEndPoint Endpoint => new(Direct.Address, Direct.Port);
    }
}
