using System.Net;
using GaleLb.Bpf.Tests.Fuzz;

namespace GaleLb.Bpf.Tests.Conversations;

/// <summary>The replicas have violated a rule for the flow of a client.</summary>
internal sealed class BrokenConversationException(IPEndPoint client, InvariantException broken) : Exception(broken.Message, broken)
{
    public IPEndPoint Client { get; } = client;
}
