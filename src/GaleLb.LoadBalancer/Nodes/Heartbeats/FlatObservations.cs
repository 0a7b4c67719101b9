using GaleLb.Rpc.V1;
using GaleLb.State;

namespace GaleLb.LoadBalancer.Nodes.Heartbeats;

/// <summary>Translates for replicas of 0.5.0, which have the fields of a request in the observation itself.</summary>
internal static class FlatObservations
{
    /// <summary>Adds what a leader of 0.5.0 does not read from the request, unless the state version rules out such a leader.</summary>
    public static void Complete(HeartbeatObservation observation, uint stateVersion)
    {
        if (stateVersion >= StateVersions.SafeDefaults)
            return;
        HeartbeatRequest request = observation.Facts;
        (observation.Node, observation.Instance, observation.Address) = (request.Node, request.Instance, request.Address);
        (observation.Port, observation.Weight, observation.MaxConnections) = (request.Port, request.Weight, request.MaxConnections);
        (observation.Status, observation.Detail, observation.SecondAddress) = ((uint)request.Status, request.Detail, request.SecondAddress);
        observation.Services.Add(request.Services);
        observation.NotServing.Add(request.NotServing);
        observation.SecondNotServing.Add(request.SecondNotServing);
    }

    /// <summary>Returns the request of an observation. A follower of 0.5.0 sends none.</summary>
    public static HeartbeatRequest RequestOf(HeartbeatObservation observation)
    {
        if (observation.Facts is { } whole)
            return whole;
        HeartbeatRequest request = new()
        {
            Node = observation.Node,
            Instance = observation.Instance,
            Address = observation.Address,
            Port = observation.Port,
            Weight = observation.Weight,
            MaxConnections = observation.MaxConnections,
            Services = { observation.Services },
            Status = (ServingStatus)observation.Status,
            NotServing = { observation.NotServing },
            Detail = observation.Detail,
            SecondAddress = observation.SecondAddress,
            SecondNotServing = { observation.SecondNotServing },
            Draining = { observation.Draining },
            Trials = observation.RunsTrials ? new TrialResults { Passed = { observation.PassedTrials } } : null,
            Logins = { observation.Logins },
        };
        if (observation.HasLoad)
            request.Load = observation.Load;
        if (observation.HasChecksIndex)
            request.ChecksIndex = observation.ChecksIndex;
        if (observation.HasMayBeOtherRole)
            request.MayBeOtherRole = observation.MayBeOtherRole;
        return request;
    }
}
