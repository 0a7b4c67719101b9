using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.Rpc.V1;
using GaleLb.State.Addresses;
using GaleLb.State.Log;
using Google.Protobuf.Collections;
using AddressEpoch = GaleLb.Decisions.Leases.AddressEpoch;

namespace GaleLb.LoadBalancer.Addresses;

/// <summary>Lease requests and answers as messages between replicas.</summary>
internal static class LeaseCodec
{
    public static AddressLeaseRequest Write(LeaseRequest request)
    {
        AddressLeaseRequest message = new()
        {
            Instance = request.Instance,
            Machine = request.Machine,
            TakesAddresses = request.TakesAddresses,
            Term = request.Term.Value,
            OnlySources = request.OnlySources,
            FailoverTimeMs = request.FailoverTime.Milliseconds,
            PublicLinks = { NetworksCodec.Write(request.Networks) },
            Floating = { OffersCodec.Write(request.Floating, withDetails: false) },
        };
        message.Returned.AddRange(request.Returned.Select(Write));
        // Rounded down: the leader must not take the earlier leader for longer gone than it is.
        if (request.SinceEarlierLeader is { } since)
            message.SinceEarlierLeaderMs = (uint)Math.Clamp(since.TotalMilliseconds, 0, uint.MaxValue);
        return message;
    }

    /// <exception cref="FormatException">An address is none.</exception>
    public static LeaseRequest Read(MemberId from, AddressLeaseRequest message) => new(
        from, message.Instance, message.TakesAddresses, Read(message.Returned), new Term(message.Term),
        message.HasSinceEarlierLeaderMs ? TimeSpan.FromMilliseconds(message.SinceEarlierLeaderMs) : null, message.OnlySources)
    {
        Machine = message.Machine,
        Networks = NetworksCodec.Read(message.PublicLinks),
        Floating = OffersCodec.Read(message.Floating),
        FailoverTime = new FailoverTime(message.FailoverTimeMs) is { IsValid: true } time ? time : FailoverTime.Default,
    };

    public static AddressLeaseResponse Write(LeaseAnswer answer)
    {
        AddressLeaseResponse message = new()
        {
            ConfirmedBeforeUs = (uint)Math.Ceiling(answer.ConfirmedBefore.TotalMicroseconds),
            AnswersHeartbeats = true,
            LeaseMs = (uint)answer.Duration.TotalMilliseconds,
        };
        message.Granted.AddRange(answer.Granted.Select(Write));
        message.Recalled.AddRange(answer.Recalled.Select(Write));
        return message;
    }

    /// <exception cref="FormatException">An address is none.</exception>
    public static LeaseAnswer Read(AddressLeaseResponse message) => new(Read(message.Granted), Read(message.Recalled))
    {
        ConfirmedBefore = TimeSpan.FromMicroseconds(message.ConfirmedBeforeUs),
        Duration = TimeSpan.FromMilliseconds(message.LeaseMs),
    };

    private static Rpc.V1.AddressEpoch Write(AddressEpoch address) =>
        new() { Address = address.Address.ToString(), Epoch = address.Epoch.Value };

    private static ImmutableArray<AddressEpoch> Read(RepeatedField<Rpc.V1.AddressEpoch> addresses) =>
        [.. addresses.Select(a => new AddressEpoch(IPAddress.Parse(a.Address), new LogIndex(a.Epoch)))];
}
