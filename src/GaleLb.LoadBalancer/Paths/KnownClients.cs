using System.Net;
using GaleLb.DataPlane.Probes;
using GaleLb.State;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>Remembers some clients that have succeeded at each address. Not thread-safe.</summary>
internal sealed class KnownClients
{
    private const int ClientsMax = 16;

    private readonly Dictionary<ClientPath, IPAddress[]> _succeeded = [];

    /// <param name="failing">The only client that has been repeating its SYNs; null if there is none.</param>
    public void Add(ClientPath address, PathHandshakes round, IPAddress? failing)
    {
        if (round is not { Counts.Completed: > 0, Client: { } last })
            return;
        // Beside repeated SYNs, the last client may be one that has failed.
        if (round.Counts.Repeated == 0)
            _succeeded[address] = [.. _succeeded.GetValueOrDefault(address, []).Prepend(last).Distinct().Take(ClientsMax)];
        else if (failing is not null)
            _succeeded.TryAdd(address, []);
    }

    public bool IsStranger(ClientPath address, IPAddress? client) =>
        client is not null && _succeeded.GetValueOrDefault(address)?.Contains(client) == false;

    public void Follow(ClusterState state)
    {
        foreach (ClientPath gone in _succeeded.Keys.Where(address => state.FindService(address.Service) is null))
            _succeeded.Remove(gone);
    }
}
