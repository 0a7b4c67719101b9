using System.Runtime.InteropServices;

namespace GaleLb.DataPlane.Native;

/// <summary>Operations of classic BPF (linux/filter.h). Loads take an offset from the start of the frame.</summary>
internal enum FilterCode : ushort
{
    /// <summary>Passes so many bytes of the frame; 0 drops it.</summary>
    Return = 0x06,
    CopyToIndex = 0x07,
    JumpIfEqual = 0x15,
    JumpIfEqualToIndex = 0x1d,
    LoadWord = 0x20,
    LoadHalf = 0x28,
    LoadByte = 0x30,
}

/// <summary>An instruction of a socket's filter: struct sock_filter. Jumps name the number of instructions to skip.</summary>
[StructLayout(LayoutKind.Sequential)]
internal readonly record struct FilterInstruction(FilterCode Code, byte IfTrue = 0, byte IfFalse = 0, uint Value = 0);
