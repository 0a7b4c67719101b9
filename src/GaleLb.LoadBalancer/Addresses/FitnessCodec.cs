using System.Collections.Immutable;
using GaleLb.Rpc.V1;
using GaleLb.State.Addresses;
using GaleLb.State.Log;
using ServiceReach = GaleLb.State.Addresses.ServiceReach;

namespace GaleLb.LoadBalancer.Addresses;

/// <summary>The fitness of a replica as a part of its introduction.</summary>
internal static class FitnessCodec
{
    public static Fitness Write(ReplicaFitness fitness) => new()
    {
        TakesAddresses = fitness.TakesAddresses,
        Current = fitness.IsCurrent,
        Outdated = fitness.IsOutdated,
        PublicLinks = { NetworksCodec.Write(fitness.Networks) },
        Services =
        {
            fitness.Services.Select(s => new Rpc.V1.ServiceReach
            {
                Service = s.Key,
                Probed = (uint)s.Value.Probed,
                Answering = (uint)s.Value.Answering,
                Unreached = s.Value.IsUnreached,
            }),
        },
    };

    public static ReplicaFitness Read(Introduction introduction) => introduction.Fitness is not { } message
        ? ReplicaFitness.Unknown
        : new ReplicaFitness(
            message.TakesAddresses, message.Current, message.Outdated,
            message.Services.DistinctBy(s => s.Service, StringComparer.Ordinal).ToImmutableSortedDictionary(
                s => s.Service, s => new ServiceReach((int)s.Probed, (int)s.Answering, s.Unreached), StringComparer.Ordinal),
            new LogIndex(introduction.KernelIndex))
        {
            Networks = NetworksCodec.Read(message.PublicLinks),
        };
}
