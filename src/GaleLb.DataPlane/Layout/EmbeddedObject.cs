using System.Reflection;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Layout;

/// <summary>The compiled packet programs that are embedded in this assembly.</summary>
internal static class EmbeddedObject
{
    /// <summary>Opens the object compiled from <c>bpf/NAME.bpf.c</c>, without loading it.</summary>
    public static BpfObject Open(string name)
    {
        // Programs for x86-64 would load on ARM64 too, but lack its fences.
        string resource = $"{RuntimeInformation.ProcessArchitecture.ToString().ToLowerInvariant()}/{name}.bpf.o";
        using Stream stream = Assembly.GetExecutingAssembly().GetManifestResourceStream(resource)
            ?? throw new InvalidOperationException($"the resource {resource} is not in this build");
        byte[] elf = new byte[stream.Length];
        stream.ReadExactly(elf);
        return BpfObject.Open(elf, name);
    }
}
