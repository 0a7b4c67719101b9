using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Tracing;

namespace GaleLb.DataPlane.Flows;

/// <summary>
/// Follows the clients that have acknowledged a SYN cookie, until both ends of their connection have spoken. Such a client believes that it
/// is connected. If it waits for its server, it repeats nothing, and the packet programs have no timers. So it gets a prompt: a segment
/// just before its window, which it must acknowledge (RFC 9293, 3.10.7.4). That acknowledgement repeats the step that was lost. Not
/// thread-safe.
/// </summary>
internal sealed class WaitingClients(FloodTable floods)
{
    /// <summary>Further clients get no prompts.</summary>
    private const int ClientsMax = 1 << 18;

    /// <summary>Of one call. Further ones come later.</summary>
    private const int PromptsMax = 4096;

    /// <summary>The last prompt comes after the cookie has expired, so that a client without a node gets a reset.</summary>
    private static readonly TimeSpan[] Pauses = Array.ConvertAll([1, 1, 2, 4, 7, 20], seconds => TimeSpan.FromSeconds(seconds));

    private readonly PriorityQueue<(GaleCookieClient Client, int Prompts), TimeSpan> _due = new();

    /// <summary>A client without a flow is listed again with each acknowledgement.</summary>
    private readonly HashSet<GaleCookieClient> _known = [];
    private ulong _read = floods.ClientsWritten;

    /// <summary>Whether <see cref="FindPrompts"/> has nothing to do. Any thread may ask, but its answer may then be late.</summary>
    public bool IsIdle => _due.Count == 0 && Volatile.Read(ref _read) == floods.ClientsWritten;

    /// <summary>Takes note of new clients, and returns the prompts that are due.</summary>
    public List<EmptySegment> FindPrompts(FlowTable flows, TimeSpan now)
    {
        AddNew(now);
        List<EmptySegment> prompts = [];
        while (prompts.Count < PromptsMax && _due.TryPeek(out _, out TimeSpan at) && at <= now)
        {
            (GaleCookieClient client, int count) = _due.Dequeue();
            bool waits = Waits(flows, client);
            if (waits)
                prompts.Add(PromptFor(client));
            if (waits && count + 1 < Pauses.Length)
                _due.Enqueue((client, count + 1), now + Pauses[count + 1]);
            else
                _known.Remove(client);
        }

        return prompts;
    }

    private static EmptySegment PromptFor(in GaleCookieClient client) =>
        EmptySegment.ToClient(client.Key, ProbeFrame.TcpAck) with { Sequence = client.Cookie, Acknowledged = client.First, Window = 0 };

    /// <summary>A client without a flow may wait for a port, or for room at a node.</summary>
    private static bool Waits(FlowTable flows, in GaleCookieClient client)
    {
        if (flows.Find(client.Key, out GaleFlow flow) is not var (set, slot))
            return true;
        if (flow.State > GaleFlowState.Established || flows.CookieOf(set, slot) is not { } cookie)
            return false;
        return cookie.Cookie == client.Cookie && (cookie.HasNodeSpoken == 0 || cookie.HasClientSpoken == 0);
    }

    private void AddNew(TimeSpan now)
    {
        ulong written = floods.ClientsWritten;
        for (ulong number = written - Math.Min(written - _read, GaleFloodLimit.CookieClients); number < written; number++)
        {
            if (_known.Count < ClientsMax && floods.ReadClient(number) is { } client && _known.Add(client))
                _due.Enqueue((client, 0), now + Pauses[0]);
        }

        Volatile.Write(ref _read, written);
    }
}
