using System.Runtime.InteropServices;
using System.Security.Cryptography;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Flows;

/// <summary>The memory of <see cref="GaleFloods"/>: the secrets of SYN cookies, their counters, and their latest clients.</summary>
internal sealed class FloodTable : IDisposable
{
    private readonly BpfMappedArray _memory;
    private uint? _renewedIn;

    public FloodTable(BpfObject obj)
    {
        using BpfMap map = obj.OpenMap("floods");
        _memory = map.MapMemory();
    }

    /// <summary>Must not be used during the disposal.</summary>
    public ref GaleFloods Value => ref MemoryMarshal.AsRef<GaleFloods>(_memory.Bytes);

    /// <summary>How many clients have acknowledged a cookie since the map was created.</summary>
    public ulong ClientsWritten => Volatile.Read(ref Value.ClientsWritten);

    /// <summary>
    /// Creates missing secrets, and once in each period replaces that of the period after the next one. Cookies that were sent stay valid,
    /// also those of an earlier process. One thread at a time calls this, before any service gets cookies and then several times a period.
    /// </summary>
    public void RenewSecrets(uint nowMs)
    {
        uint period = nowMs >> GaleFloodLimit.CookiePeriodShift;
        Span<GaleCookieSecret> secrets = Value.Secrets;
        for (int index = 0; index < secrets.Length; index++)
        {
            bool isDue = period != _renewedIn && index == (period + 2) % secrets.Length;
            if (isDue || secrets[index] == default)
                RandomNumberGenerator.Fill(MemoryMarshal.AsBytes(secrets.Slice(index, 1)));
        }

        _renewedIn = period;
    }

    /// <summary>Returns the sums of all processors. Any thread may call this.</summary>
    public GaleCookieCounts ReadCounts(ServiceId service)
    {
        using IDisposable held = _memory.Hold();
        GaleCookieCounts sum = default;
        foreach (ref GaleCookieCounts counts in Value.Services[service.Value].Counts)
            (sum.Sent, sum.Accepted) = (sum.Sent + counts.Sent, sum.Accepted + counts.Accepted);
        return sum;
    }

    /// <summary>Forgets the counters and the flood of an id that another service gets.</summary>
    public void Clear(ServiceId service) => Value.Services[service.Value] = default;

    /// <summary>Returns the client with a number below <see cref="ClientsWritten"/>; null if a later one has replaced it.</summary>
    public GaleCookieClient? ReadClient(ulong number)
    {
        GaleCookieClient client = Value.Clients[(int)(number % GaleFloodLimit.CookieClients)];
        Volatile.ReadBarrier();
        return ClientsWritten - number < GaleFloodLimit.CookieClients ? client : null;
    }

    public void Dispose() => _memory.Dispose();
}
