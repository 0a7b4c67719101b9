using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Planning;

namespace GaleLb.DataPlane.Kernel;

/// <summary>Frees the rings that no service uses any more.</summary>
/// <remarks>
/// The slot of such a ring passes three states in <see cref="MapImage.Retired"/>, each entered under the main lock:
/// <list type="number">
/// <item>Retired: packets may still read it. A plan may reuse it after <see cref="RingGrace"/>.</item>
/// <item>Releasing: the kernel frees it outside the lock, and no plan may use it. After a failure it is retired again.</item>
/// <item>Free: the image does not have it.</item>
/// </list>
/// </remarks>
internal sealed class RingReleaser(KernelSetup setup, DataPlaneState state, MapImage image)
{
    /// <summary>How long a retired ring is kept. Much longer than a program needs for a packet.</summary>
    public static readonly TimeSpan RingGrace = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Frees retired rings in the background: for each one, the kernel waits some milliseconds until no packet can use it.
    /// </summary>
    public void Release()
    {
        RingSlot[] slots;
        lock (state.Gate)
        {
            long now = setup.NowMs();
            slots = [.. image.Retired.Where(r => now - r.Value >= (long)RingGrace.TotalMilliseconds).Select(r => r.Key)];
            foreach (RingSlot slot in slots)
                image.Retired[slot] = MapImage.Releasing;
        }

        if (slots.Length == 0)
            return;
        try
        {
            setup.Maps.ReleaseRings(slots);
        }
        catch (BpfException)
        {
            lock (state.Gate)
            {
                foreach (RingSlot slot in slots)
                    image.Retired[slot] = setup.NowMs();
            }

            throw;
        }

        lock (state.Gate)
        {
            foreach (RingSlot slot in slots)
                image.Retired.Remove(slot);
        }
    }
}
