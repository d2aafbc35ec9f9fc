"""`leadersim play`: a web page on which the user drags faults and sees the run again immediately."""
