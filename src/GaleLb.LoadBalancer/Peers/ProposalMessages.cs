using GaleLb.Consensus;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Google.Protobuf;

namespace GaleLb.LoadBalancer.Peers;

/// <summary>Converts results of proposals to messages between replicas, and back.</summary>
internal static class ProposalMessages
{
    public static ProposeResponse Write(ProposalResult result) => new()
    {
        Outcome = result.Outcome switch
        {
            ProposalOutcome.Committed => ProposeResponse.Types.Outcome.Committed,
            ProposalOutcome.NotLeader => ProposeResponse.Types.Outcome.NotLeader,
            ProposalOutcome.Busy or ProposalOutcome.MembershipChangePending => ProposeResponse.Types.Outcome.Busy,
            _ => ProposeResponse.Types.Outcome.Unknown,
        },
        Index = result.Index.Value,
        LeaderId = result.Leader.Value,
        Result = ByteString.CopyFrom(result.Answer.Span),
    };

    public static ProposalResult Read(ProposeResponse response) => new(
        response.Outcome switch
        {
            ProposeResponse.Types.Outcome.Committed => ProposalOutcome.Committed,
            ProposeResponse.Types.Outcome.Busy => ProposalOutcome.Busy,
            ProposeResponse.Types.Outcome.Unknown => ProposalOutcome.Unknown,
            _ => ProposalOutcome.NotLeader,
        },
        new LogIndex(response.Index), new MemberId(response.LeaderId), response.Result.Memory);
}
