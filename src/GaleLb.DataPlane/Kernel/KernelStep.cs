using System.Net.Sockets;
using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Kernel;

/// <summary>Runs steps that the kernel may refuse without harm to the rest of the data plane.</summary>
internal static class KernelStep
{
    /// <summary>Runs a step. Returns a warning that begins with the consequence if it fails, and otherwise null.</summary>
    public static string? Attempt(string consequence, Action step)
    {
        try
        {
            step();
            return null;
        }
        catch (Exception e) when (e is BpfException or DataPlaneException or SocketException or IOException or UnauthorizedAccessException)
        {
            return $"{consequence}: {e.Message}";
        }
    }
}
