using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Checks;

/// <summary>Finds what the check of this node can miss: servers that listen only on loopback.</summary>
/// <param name="listeners">Returns the local ends of the sockets that wait for clients, for "tcp" or "udp".</param>
internal sealed class ServerAdvice(NodeOptions options, Func<string, IEnumerable<IPEndPoint>> listeners, TimeProvider time)
{
    private const int NamesMax = 3;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private ImmutableArray<ServiceConfig> _services = [];

    /// <summary>Whether replicas reach this node by loopback.</summary>
    private bool _isLocal;
    private (string Text, bool Passed, long At)? _last;

    /// <param name="own">The node's own address.</param>
    public void Use(IReadOnlyCollection<ServiceConfig> services, IPAddress own)
    {
        lock (_gate)
            (_services, _isLocal, _last) = ([.. CheckPlan.Mine(options, services)], IPAddress.IsLoopback(own), null);
    }

    /// <summary>Returns the warning; empty for none. It looks again when the result of the check changes, and otherwise rarely.</summary>
    public string Find(bool passes)
    {
        lock (_gate)
        {
            if (_last is not { } last || last.Passed != passes || time.GetElapsedTime(last.At) >= Interval)
                _last = last = (FindHidden(), passes, time.GetTimestamp());
            return last.Text;
        }
    }

    private string FindHidden()
    {
        List<string> hidden = [];
        foreach (IGrouping<string, ServiceConfig> services in _services.GroupBy(service => service.Protocol, StringComparer.Ordinal))
        {
            ILookup<int, IPEndPoint> byPort = listeners(services.Key).ToLookup(listener => listener.Port);
            foreach (ServiceConfig service in services)
            {
                if (byPort[CheckPlan.PortOf(options.Node, service)].ToArray() is [var first, ..] all && all.All(IsLoopback))
                    hidden.Add($"{service.Name} ({first})");
            }
        }

        return hidden.Count > 0 && !_isLocal
            ? $"the server of {Names(hidden)} listens only on loopback, where clients cannot reach it"
            : "";
    }

    private static bool IsLoopback(IPEndPoint listener) =>
        IPAddress.IsLoopback(listener.Address.IsIPv4MappedToIPv6 ? listener.Address.MapToIPv4() : listener.Address);

    private static string Names(List<string> names) =>
        string.Join(", ", names.Take(NamesMax)) + (names.Count > NamesMax ? $" and {names.Count - NamesMax} more" : "");
}
