# Prints who is connected to one of the ports in the arguments, but not from the loopback address.
cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | while read -r _ own other state _; do
  [ "$state" = 01 ] || continue
  case " $* " in *" $((0x${own#*:})) "*) ;; *) continue ;; esac
  # The last four bytes of the address, the first one last.
  ip=${other%:*}
  ip=$((0x${ip#"${ip%????????}"}))
  [ $((ip & 255)) = 127 ] || echo "$((ip & 255)).$((ip >> 8 & 255)).$((ip >> 16 & 255)).$((ip >> 24)) at port $((0x${own#*:}))"
done | sort -u
