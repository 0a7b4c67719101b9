using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Node.Forwarding;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Faults;

/// <summary>
/// Searches for reasons why this host cannot serve the clients of L2 and L3 services, and adds the checks that it cannot reach. It does so
/// in the background, so that no heartbeat waits for it.
/// </summary>
/// <param name="log">Receives a line when a fault ends; called from any thread.</param>
/// <param name="warn">Receives a line when a fault begins; called from any thread.</param>
internal sealed class FaultMonitor(NodeOptions options, HostSetup host, TimeProvider time, Action<string> log, Action<string> warn)
    : IAsyncDisposable
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    /// <summary>Replicas accept heartbeats of 640 KiB, of which the names of services can take 513.</summary>
    private const int BytesMax = 64 << 10;
    private const int QuestionsAtOnce = 32;

    private readonly AnswerAddressCheck _answers = new(options, host.IsLocal, time);
    private readonly CancellationTokenSource _stop = new();
    private HostFault[] _logged = [];
    private HostFaults? _sent;
    private volatile HostFaults? _latest;
    private long? _searchedAt;
    private string _failure = "";

    /// <summary>Returns the faults of the node's checks; called from any thread.</summary>
    public required Func<IEnumerable<HostFault>> ReadCheckFaults { get; init; }

    /// <summary>The search that <see cref="Take"/> started last.</summary>
    public Task Searching { get; private set; } = Task.CompletedTask;

    /// <summary>Returns the faults for a heartbeat, and starts the next search when it is due. Not thread-safe.</summary>
    /// <returns>Null if the stream already has the result of the last search, or if there has been no fault.</returns>
    public HostFaults? Take(bool isNewStream)
    {
        (HostFaults? before, _sent) = (_sent, _latest);
        if (Searching.IsCompleted && (_searchedAt is not { } last || time.GetElapsedTime(last) >= Interval))
        {
            _searchedAt = time.GetTimestamp();
            Searching = Task.Run(SearchAsync);
        }
        return isNewStream || !ReferenceEquals(before, _sent) ? _sent : null;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Searching;
        _stop.Dispose();
    }

    private async Task SearchAsync()
    {
        HostFault[] found = [];
        try
        {
            found = await FindAsync();
            _stop.Token.ThrowIfCancellationRequested();
            LogChanges(found);
            _failure = "";
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            return;
        }
        catch (Exception e)
        {
            // Whatever has failed, the last result must not stay valid.
            if (e.Message != _failure)
                log($"cannot tell whether this host is prepared for l2 and l3 services: {e.Message}");
            _failure = e.Message;
        }
        if (found.Length == 0 && _latest is not { Items.Count: > 0 })
            return;
        int bytes = 0;
        _latest = new HostFaults { Items = { found.TakeWhile(fault => (bytes += fault.CalculateSize()) <= BytesMax) } };
    }

    private async Task<HostFault[]> FindAsync()
    {
        (IPAddress own, (ServiceConfig Service, string? Fault)[] services) = host.Inspect();
        string?[] answers = new string?[services.Length];
        await Parallel.ForAsync(
            0, services.Length, new ParallelOptions { MaxDegreeOfParallelism = QuestionsAtOnce, CancellationToken = _stop.Token },
            async (i, stop) => answers[i] = await _answers.FindAsync(services[i].Service, own, stop));
        return
        [
            .. services.SelectMany((each, i) => Of(each.Service, HostFaultKind.WrongAnswerAddress, answers[i])),
            .. services.SelectMany(each => Of(each.Service, HostFaultKind.Unprepared, each.Fault)),
            .. ReadCheckFaults(),
        ];

        static HostFault[] Of(ServiceConfig service, HostFaultKind kind, string? detail) =>
            detail is null ? [] : [new HostFault { Service = service.Name, Kind = kind, Detail = detail }];
    }

    private void LogChanges(HostFault[] found)
    {
        foreach (HostFault fault in _logged.ExceptBy(found.Select(Title), Title))
            log($"{Title(fault)} has ended");
        foreach (HostFault fault in found.Except(_logged))
            warn($"warning: {Title(fault)}: {fault.Detail}");
        _logged = found;

        static string Title(HostFault fault) => $"service {fault.Service}: " + fault.Kind switch
        {
            HostFaultKind.Unprepared => "node_unprepared",
            HostFaultKind.WrongAnswerAddress => "wrong_answer_address",
            _ => "check_unreached",
        };
    }
}
