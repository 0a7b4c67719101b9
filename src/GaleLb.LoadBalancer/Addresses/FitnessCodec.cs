using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using Google.Protobuf;
using ServiceReach = GaleLb.Decisions.Leases.ServiceReach;

namespace GaleLb.LoadBalancer.Addresses;

/// <summary>The fitness of a replica as a part of its introduction, and its report that it has lost its nodes.</summary>
internal static class FitnessCodec
{
    public static Fitness Write(ReplicaFitness fitness)
    {
        Fitness message = new()
        {
            TakesAddresses = fitness.TakesAddresses,
            Current = fitness.IsCurrent,
            Outdated = fitness.IsOutdated,
            LacksSession = fitness.LacksSession,
            HasSession = fitness.HasSession,
            Calls = { fitness.Calls.Select(member => member.Value) },
            PublicLinks = { NetworksCodec.Write(fitness.Networks) },
            Floating = { OffersCodec.Write(fitness.Floating, withDetails: true) },
            Services = { fitness.Services.Select(service => Write(service.Key, service.Value)) },
            Addresses = { fitness.Addresses.Select(Write) },
        };
        if (fitness.Rank is { } rank)
            message.LeaderRank = (uint)rank;
        return message;
    }

    public static ReplicaFitness Read(Introduction introduction) => introduction.Fitness is not { } message
        ? ReplicaFitness.Unknown with { IsWitness = introduction.Witness }
        : new ReplicaFitness(
            message.TakesAddresses, message.Current, message.Outdated,
            message.Services.DistinctBy(s => s.Service, StringComparer.Ordinal).ToImmutableSortedDictionary(
                s => s.Service, Read, StringComparer.Ordinal),
            new LogIndex(introduction.KernelIndex))
        {
            IsWitness = introduction.Witness,
            Rank = ReadRank(message),
            Calls = [.. message.Calls.Select(id => new MemberId(id))],
            LacksSession = message.LacksSession,
            HasSession = message.HasSession,
            Networks = NetworksCodec.Read(message.PublicLinks),
            Floating = OffersCodec.Read(message.Floating),
            Addresses = message.Addresses.Where(a => Read(a.Address) is not null).DistinctBy(a => a.Address)
                .ToImmutableSortedDictionary(a => Read(a.Address)!, Read, IpKey.Order),
        };

    public static LostNodes WriteLost(ReachComparison comparison) => new()
    {
        SilentNodes = (uint)comparison.SilentNodes,
        HearsNoNode = comparison.HearsNoNode,
        Services = { comparison.Services },
        Others = { comparison.Reached.Select(other => new ServedServices { MemberId = other.Key.Value, Services = { other.Value } }) },
    };

    public static ReachComparison ReadLost(LostNodes message) => new(
        (int)message.SilentNodes, message.HearsNoNode, [.. message.Services],
        message.Others.DistinctBy(other => other.MemberId)
            .ToImmutableDictionary(other => new MemberId(other.MemberId), other => other.Services.ToImmutableArray()));

    private static LeaderRank? ReadRank(Fitness message) => message.HasLeaderRank ? (LeaderRank)message.LeaderRank : null;

    private static Rpc.V1.ServiceReach Write(string service, ServiceReach reach) => new()
    {
        Service = service,
        Probed = (uint)reach.Probed,
        Answering = (uint)reach.Answering,
        Unreached = reach.IsUnreached,
        Blocked = reach.IsBlocked,
        SinceMs = (ulong)reach.Span.Since.TotalMilliseconds,
        LastMs = (ulong)reach.Span.Last.TotalMilliseconds,
    };

    private static ServiceReach Read(Rpc.V1.ServiceReach reach) => new((int)reach.Probed, (int)reach.Answering, reach.Unreached)
    {
        IsBlocked = reach.Blocked,
        Span = new(TimeSpan.FromMilliseconds(reach.SinceMs), TimeSpan.FromMilliseconds(reach.LastMs)),
    };

    private static PublicAccess Write(KeyValuePair<IPAddress, AddressAccess> address)
    {
        AddressAccess access = address.Value;
        PublicAccess message = new()
        {
            Address = ByteString.CopyFrom(address.Key.GetAddressBytes()),
            Unrouted = ByteString.CopyFrom(access.Unrouted?.GetAddressBytes() ?? []),
            Hears = (uint)access.Hears,
            HasRoutes = access.HasRoutes,
            DefaultRoute = access.HasDefaultRoute,
            Strays = access.HasStrays,
            ToGateway = Write(access.ToGateway),
            ToNodes = Write(access.ToNodes),
        };
        if (access.HearsOnly is { } heard)
            message.HearsOnly = (uint)heard;
        if (access.Idle is { } idle)
            message.IdleSeconds = (uint)idle.TotalSeconds;
        return message;
    }

    private static AddressAccess Read(PublicAccess access) => new()
    {
        HearsOnly = access.HasHearsOnly ? (Neighbourhood)access.HearsOnly : null,
        Unrouted = Read(access.Unrouted),
        Hears = (Neighbourhood)access.Hears,
        HasRoutes = access.HasRoutes,
        HasDefaultRoute = access.DefaultRoute,
        HasStrays = access.Strays,
        ToGateway = Read(access.ToGateway),
        ToNodes = Read(access.ToNodes),
        Idle = access.HasIdleSeconds ? TimeSpan.FromSeconds(access.IdleSeconds) : null,
    };

    private static MeasuredLink Write(LinkQuality link) => new() { Loses = (uint)link.Loses, Carries = (uint)link.Carries };

    private static LinkQuality Read(MeasuredLink? link) =>
        link is null ? default : new((FrameSizes)link.Loses & FrameSizes.All, (FrameSizes)link.Carries & FrameSizes.All);

    private static IPAddress? Read(ByteString bytes) => bytes.Length is 4 or 16 ? new IPAddress(bytes.Span) : null;
}
