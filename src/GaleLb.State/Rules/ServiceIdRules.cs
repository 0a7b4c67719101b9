using System.Net;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;

namespace GaleLb.State.Rules;

/// <summary>
/// Gives the addresses of services their ids at the end of an entry. Flows store the id and outlast a change of their service. So an id
/// stays with its address, protocol and port, whichever service has them, and a free id returns only after all other free ones.
/// </summary>
internal static class ServiceIdRules
{
    public static void Follow(Transition t)
    {
        if (t.State.StateVersion < StateVersions.LastingServiceIds || HasSameAddresses(t.Before, t.State))
            return;
        Row[] before = RowsOf(t.Before), after = RowsOf(t.State);
        ILookup<IPAddress?, Row> former = before.ToLookup(row => row.Endpoint.Address);
        Dictionary<(string Service, IPAddress? Address), ServiceId> ids = [];
        HashSet<ServiceId> taken = [];
        Inherit((old, row) => old.Service.Name == row.Service.Name && old.SharesPortsWith(row));
        Inherit((old, row) => old.SharesPortsWith(row));
        Inherit((old, row) => old.Service.Name == row.Service.Name);

        ServiceId[] freed = [.. before.Select(row => row.Endpoint.Id).Except(taken)];
        IEnumerable<ServiceId> freedLast = Enumerable.Range(1, ServiceId.Max).Select(id => new ServiceId((ushort)id))
            .Except(t.State.ServiceIdsFree).Concat(t.State.ServiceIdsFree);
        IEnumerable<ServiceId> unused = freedLast.Except(before.Select(row => row.Endpoint.Id));
        foreach ((Row row, ServiceId id) in after.Where(row => !ids.ContainsKey(row.Key)).Zip(unused))
            ids[row.Key] = id;

        IEnumerable<KeyValuePair<string, ServiceRecord>> renumbered =
            from service in t.State.Services.Values
            where service.Endpoints.Any(endpoint => endpoint.Id != ids[(service.Name, endpoint.Address)])
            select KeyValuePair.Create(service.Name, service with
            {
                Endpoints = [.. service.Endpoints.Select(endpoint => endpoint with { Id = ids[(service.Name, endpoint.Address)] })],
            });
        t.State = t.State with
        {
            Services = t.State.Services.SetItems(renumbered),
            ServiceIdsFree = [.. t.State.ServiceIdsFree.Except(after.Select(row => ids[row.Key])).Union(freed)],
        };

        void Inherit(Func<Row, Row, bool> isSuccessor)
        {
            foreach (Row row in after.Where(row => !ids.ContainsKey(row.Key)))
            {
                Row? found = former[row.Endpoint.Address].FirstOrDefault(old => !taken.Contains(old.Endpoint.Id) && isSuccessor(old, row));
                if (found is not null)
                    taken.Add(ids[row.Key] = found.Endpoint.Id);
            }
        }
    }

    /// <summary>Compares references, so that the many entries about nodes cost little.</summary>
    private static bool HasSameAddresses(ClusterState before, ClusterState after) => ReferenceEquals(before.Services, after.Services)
        || (before.Services.Count == after.Services.Count
            && after.Services.Values.All(service => before.FindService(service.Name)?.Endpoints == service.Endpoints));

    private static Row[] RowsOf(ClusterState state) =>
    [
        .. state.Services.Values.SelectMany(service => service.Endpoints, (service, endpoint) => new Row(service.Definition, endpoint))
            .OrderBy(row => row.Endpoint.Id.Value),
    ];

    private sealed record Row(ServiceDefinition Service, ServiceEndpoint Endpoint)
    {
        public (string, IPAddress?) Key => (Service.Name, Endpoint.Address);

        public bool SharesPortsWith(Row other) => ServiceCollision.FindPort(Service, other.Service) is not null;
    }
}
